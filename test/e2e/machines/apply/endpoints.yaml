# Two stateless replicas that mount the host's time zone without readOnly.
apiVersion: apps/v1
kind: Deployment
metadata: {name: localtime}
spec:
  replicas: 2
  selector: {matchLabels: {app: localtime}}
  template:
    metadata: {labels: {app: localtime}}
    spec:
      volumes: [{name: zone, hostPath: {path: /etc/localtime}}]
      containers:
        - name: web
          image: nginx:1.28-alpine
          readinessProbe: {httpGet: {port: 80}, periodSeconds: 3, timeoutSeconds: 5}
          lifecycle: {preStop: {sleep: {seconds: 5}}}
          volumeMounts: [{name: zone, mountPath: /etc/localtime}]
---
apiVersion: v1
kind: Service
metadata: {name: localtime}
spec: {type: NodePort, selector: {app: localtime}, ports: [{port: 80, nodePort: 30093}]}
---
# A DaemonSet for one node, as for an ingress controller.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: edge}
spec:
  selector: {matchLabels: {app: edge}}
  template:
    metadata: {labels: {app: edge}}
    spec:
      nodeSelector: {kubernetes.io/hostname: w1}
      containers:
        - name: web
          image: nginx:1.28-alpine
          readinessProbe: {httpGet: {port: 80}, periodSeconds: 3, timeoutSeconds: 5}
          lifecycle: {preStop: {sleep: {seconds: 5}}}
---
apiVersion: v1
kind: Service
metadata: {name: edge}
spec: {type: NodePort, selector: {app: edge}, ports: [{port: 80, nodePort: 30094}]}
---
# A Service for the first pod of a StatefulSet, as for a database without automatic failover.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 2
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers:
        - name: web
          image: nginx:1.28-alpine
          readinessProbe: {httpGet: {port: 80}, periodSeconds: 3, timeoutSeconds: 5}
          lifecycle: {preStop: {sleep: {seconds: 5}}}
---
apiVersion: v1
kind: Service
metadata: {name: primary}
spec: {type: NodePort, selector: {statefulset.kubernetes.io/pod-name: db-0}, ports: [{port: 80, nodePort: 30095}]}
