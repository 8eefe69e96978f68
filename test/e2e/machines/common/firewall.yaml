# The targets of the firewall's probes. Both pods run on the node with the label firewall=pods.
apiVersion: v1
kind: Namespace
metadata: {name: firewall}
---
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: firewall, labels: {app: web}}
spec:
  nodeSelector: {firewall: pods}
  terminationGracePeriodSeconds: 0
  containers: [{name: web, image: "nginx:1.28-alpine", ports: [{containerPort: 80, hostPort: 8080}]}]
---
apiVersion: v1
kind: Pod
metadata: {name: host, namespace: firewall, labels: {app: host}}
spec:
  nodeSelector: {firewall: pods}
  terminationGracePeriodSeconds: 0
  hostNetwork: true
  containers: [{name: web, image: "nginx:1.28-alpine"}]
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: firewall}
spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 80, nodePort: 30090}]}
---
apiVersion: v1
kind: Service
metadata: {name: local, namespace: firewall}
spec: {type: LoadBalancer, externalTrafficPolicy: Local, selector: {app: web}, ports: [{port: 80}]}
---
apiVersion: v1
kind: Service
metadata: {name: host, namespace: firewall}
spec: {type: LoadBalancer, selector: {app: host}, ports: [{port: 80}]}
