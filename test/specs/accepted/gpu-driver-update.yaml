# An extra package with a version is held, so the nightly update leaves the driver alone.
apiVersion: muster/v1
kind: Cluster
metadata: {name: shop}
spec:
  profile: ubuntu2404-containerd
  users: [{name: ops, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ ops@example.com]}]
  worker:
    packages: {extra: ["nvidia-headless-580-server=580.105.*", "nvidia-utils-580-server=580.105.*"]}
  nodes:
    - {name: cp1, role: control-plane, address: 10.40.0.11}
    - {name: w1, role: worker, address: 10.40.0.21}
