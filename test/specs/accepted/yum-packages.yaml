# All forms of a package that dnf takes.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: el9-containerd
  users: [{name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]}]
  packages:
    extra: ["@development", "@Development Tools", htop-3.3*, /usr/bin/dig, "https://mirror.example.com/agent-1.0-1.x86_64.rpm", python3-devel.x86_64, "perl(JSON)"]
    repositories: [{name: ci, baseURL: "https://mirror.example.com/${releasever}/$stream/$basearch/", gpgKeys: [{url: "https://mirror.example.com/key", fingerprint: 21CB256AE16FC54C6E652949702D426D350D275D}]}]
  nodes:
    - {name: k8s-master, role: control-plane, address: 192.168.31.130}
    - {name: k8s-node1, role: worker, address: 192.168.31.131}
