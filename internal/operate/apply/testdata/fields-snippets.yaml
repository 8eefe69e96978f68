apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  nodes:
    - {name: cp, role: control-plane, address: 10.0.0.10, packages: {upgrade: true}}
    - {name: w, role: worker, address: 10.0.0.11, profile: flatcar-containerd}
  profile: debian12-containerd
  kubernetes: {version: v1.35.8}
  cloudConfig: [{source: ./site1.cfg}, {text: "users: [b1]"}]
  butane: [{source: ./site1.bu}, {text: "{variant: flatcar, version: 1.0.0, passwd: {users: [{name: b1}]}}"}]
