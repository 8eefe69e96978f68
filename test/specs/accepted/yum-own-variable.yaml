# dnf replaces each name that /etc/dnf/vars has.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  controlPlane: {taints: []}
  profile: el9-containerd
  users: [{name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]}]
  packages: {repositories: [{name: crb, baseURL: "https://dl.rockylinux.org/$contentdir/$releasever/CRB/$basearch/os/", gpgKeys: [{url: "https://dl.rockylinux.org/pub/rocky/RPM-GPG-KEY-Rocky-9", fingerprint: 21CB256AE16FC54C6E652949702D426D350D275D}]}]}
  nodes: [{name: k8s-master, role: control-plane, address: 192.168.31.130}]
