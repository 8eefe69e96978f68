# Two replicas that need 30 s to start.
apiVersion: apps/v1
kind: Deployment
metadata: {name: rollout}
spec:
  replicas: 2
  selector: {matchLabels: {app: rollout}}
  template:
    metadata: {labels: {app: rollout}}
    spec:
      containers:
        - name: web
          image: nginx:1.28-alpine
          readinessProbe: {httpGet: {port: 80}, initialDelaySeconds: 30, periodSeconds: 3, timeoutSeconds: 5}
          lifecycle: {preStop: {sleep: {seconds: 5}}}
---
apiVersion: v1
kind: Service
metadata: {name: rollout}
spec: {type: NodePort, selector: {app: rollout}, ports: [{port: 80, nodePort: 30091}]}
