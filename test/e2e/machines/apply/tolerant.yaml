# Two replicas that tolerate every taint, and so the cordon. They prefer w1.
apiVersion: apps/v1
kind: Deployment
metadata: {name: tolerant}
spec:
  replicas: 2
  selector: {matchLabels: {app: tolerant}}
  template:
    metadata: {labels: {app: tolerant}}
    spec:
      tolerations: [{operator: Exists}]
      # Without a constraint of their own, the scheduler would spread the pods.
      topologySpreadConstraints: [{maxSkew: 9, topologyKey: kubernetes.io/os, whenUnsatisfiable: ScheduleAnyway}]
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 100, preference: {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [w1]}]}}
      containers:
        - name: web
          image: nginx:1.28-alpine
          readinessProbe: {httpGet: {port: 80}, periodSeconds: 3, timeoutSeconds: 5}
          lifecycle: {preStop: {sleep: {seconds: 5}}}
---
apiVersion: v1
kind: Service
metadata: {name: tolerant}
spec: {type: NodePort, selector: {app: tolerant}, ports: [{port: 80, nodePort: 30092}]}
