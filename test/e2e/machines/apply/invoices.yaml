# Two replicas without a disruption budget, which the Pod Security level restricted refuses.
apiVersion: v1
kind: Namespace
metadata: {name: billing}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: invoices, namespace: billing}
spec:
  replicas: 2
  selector: {matchLabels: {app: invoices}}
  template:
    metadata: {labels: {app: invoices}}
    spec:
      topologySpreadConstraints:
        - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: invoices}}}
      containers:
        - {name: web, image: "nginx:1.28-alpine", readinessProbe: {httpGet: {port: 80}, periodSeconds: 3, timeoutSeconds: 5}}
