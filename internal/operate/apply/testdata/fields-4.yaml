apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  nodes:
    - {name: cp, role: control-plane, address: 10.0.0.10}
    - name: other
      address: 10.0.0.11
      role: worker # or control-plane
  profile: fcos-containerd
  kubernetes: {version: v1.34.3, digests: {"https://dl.k8s.io/release/v1.34.3/bin/linux/amd64/kubelet": a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1}}
  system:
    selinux: permissive # or enforcing
  cni: {manifests: [./cni1.yaml]}
