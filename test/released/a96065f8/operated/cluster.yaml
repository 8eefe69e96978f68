# What this release added: backups, the renewal of certificates, a VIP, mounts, labels and dual-stack.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-containerd
  kubernetes:
    version: v1.35.11
    virtualIP: 10.1.0.100
    renewCertificates: true
    networking: {podSubnet: "10.244.0.0/16,fd00:10:244::/56", serviceSubnet: "10.96.0.0/12,fd00:10:96::/112"}
  users: [{name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+]}]
  backup: {command: "cp {} /mnt/backups/"}
  network: {interface: eth0, prefixLength: 24, gateway: 10.1.0.1, nameservers: [10.1.0.1]}
  system: {firewall: ports}
  controlPlane:
    system: {mounts: [{path: /mnt/backups, device: "nas:/backups", fsType: nfs}]}
  nodes:
    - {name: cp1, role: control-plane, address: "10.1.0.11,fd00:1::11"}
    - {name: w1, role: worker, address: "10.1.0.21,fd00:1::21", profile: flatcar-containerd, labels: {node-role.kubernetes.io/edge: ""}}
  pools:
    - {name: burst, role: worker, maxNodes: 10, labels: {node-restriction.kubernetes.io/payments: "true"}}
