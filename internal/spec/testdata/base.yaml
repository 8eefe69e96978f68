apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-containerd
  kubernetes: {version: v1.34.4}
  # more
  network: {interface: ens33, netmask: 255.255.255.0, gateway: 192.168.31.2}
  nodes:
    - {name: k8s-master, role: control-plane, address: 192.168.31.130, aliases: [master], users: [{name: base, sshAuthorizedKeys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ ops@example.com"]}]}
    - {name: k8s-node1, role: worker, address: 192.168.31.128}
    - {name: k8s-node2, role: worker, address: 192.168.31.129, mac: "52:54:00:12:34:56"}
