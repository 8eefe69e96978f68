# NVIDIA's package source, with the variable that apt has for the architecture.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  controlPlane: {taints: []}
  profile: ubuntu2404-containerd
  users: [{name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]}]
  packages: {extra: [nvidia-container-toolkit], repositories: [{name: nvidia, baseURL: "https://nvidia.github.io/libnvidia-container/stable/deb/$(ARCH)", gpgKeys: [{url: "https://nvidia.github.io/libnvidia-container/gpgkey", fingerprint: C95B321B61E88C1809C4F759DDCAE044F796ECB0}]}]}
  nodes: [{name: k8s-master, role: control-plane, address: 192.168.31.130}]
