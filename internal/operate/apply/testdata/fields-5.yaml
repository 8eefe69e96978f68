apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  nodes: [{name: cp, role: control-plane, address: 10.0.0.10}]
  profile: debian12-containerd
  kubernetes: {version: v1.34.3}
  cni:
    cilium:
      version: 1.19.5 # or 1.20.2
