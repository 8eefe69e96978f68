# A DaemonSet behind a Service. No drain moves its pods, so they stop with their machines.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: ingress}
spec:
  selector: {matchLabels: {app: ingress}}
  template:
    metadata: {labels: {app: ingress}}
    spec:
      containers:
        - name: web
          image: nginx:1.28-alpine
          readinessProbe: {httpGet: {port: 80}, periodSeconds: 3, timeoutSeconds: 5}
---
apiVersion: v1
kind: Service
metadata: {name: ingress}
spec: {type: NodePort, selector: {app: ingress}, ports: [{port: 80, nodePort: 30096}]}
