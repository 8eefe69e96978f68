apiVersion: v1
kind: Namespace
metadata: {name: my-cni}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: my-cni, namespace: my-cni}
spec:
  selector: {matchLabels: {app: my-cni}}
  template:
    metadata: {labels: {app: my-cni}}
    spec:
      hostNetwork: true
      containers: [{name: my-cni, image: "registry.example.com/my-cni:v1"}]
