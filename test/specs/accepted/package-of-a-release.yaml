# apt takes the release behind a slash.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  controlPlane: {taints: []}
  profile: debian12-containerd
  users: [{name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]}]
  packages: {extra: [htop/bookworm-backports], repositories: [{name: backports, baseURL: "http://mirror.example.com/debian", suite: bookworm-backports, components: [main], gpgKeys: [{url: "https://ftp-master.debian.org/keys/archive-key-12.asc", fingerprint: B8B80B5B623EAB6AD8775C45B7C5D7D6350947F8}]}]}
  nodes: [{name: k8s-master, role: control-plane, address: 192.168.31.130}]
