apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  nodes: [{name: cp, role: control-plane, address: 10.0.0.10}]
  profile: debian12-containerd
  kubernetes: {version: v1.34.3}
  airGapped: {mirror: "https://mirror1.example.com", hosts: [a1.example.com]}
  registries: {"*": {mirrors: ["https://10.0.0.5"]}}
  check: {accept: [spec.packages.source, spec.system.ntp]}
