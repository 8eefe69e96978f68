# glibc finds a name with an underscore in /etc/hosts.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  controlPlane: {taints: []}
  profile: ubuntu2404-containerd
  users: [{name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]}]
  system: {hosts: [{address: 10.0.0.5, names: [my_host]}]}
  nodes: [{name: k8s-master, role: control-plane, address: 192.168.31.130}]
