# PostgreSQL on the data disk of w1, and the policies for it and for ../apply/shop.yaml.
apiVersion: v1
kind: PersistentVolume
metadata: {name: w1-data}
spec:
  capacity: {storage: 500Mi}
  accessModes: [ReadWriteOnce]
  storageClassName: local
  local: {path: /var/lib/data}
  nodeAffinity:
    required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [w1]}]}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      securityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 999, fsGroupChangePolicy: OnRootMismatch}
      containers:
        - name: postgres
          image: postgres:15
          env: [{name: PGDATA, value: /data/postgres}]
          command:
            - sh
            - -ec
            - |
              [ -e $PGDATA/PG_VERSION ] || initdb --auth=trust --no-locale
              echo 'host all all all trust' >$PGDATA/pg_hba.conf
              exec postgres -c 'listen_addresses=*' -c unix_socket_directories= -c jit=off
          readinessProbe: {tcpSocket: {port: 5432}, periodSeconds: 3, timeoutSeconds: 5}
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], storageClassName: local, resources: {requests: {storage: 500Mi}}}
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {type: NodePort, selector: {app: db}, ports: [{port: 5432, nodePort: 30432}]}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: default-deny}
spec: {podSelector: {}, policyTypes: [Ingress, Egress]}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: db}
spec: {podSelector: {matchLabels: {app: db}}, ingress: [{ports: [{port: 5432}]}]}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: shop}
spec: {podSelector: {matchLabels: {app: shop}}, ingress: [{ports: [{port: 80}]}]}
