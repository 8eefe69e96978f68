# An air-gapped site, whose mirror's URL is a part of each package source and key.
apiVersion: muster/v1
kind: Cluster
metadata: {name: hostile-air-gap}
spec:
  profile: debian12-containerd
  airGapped: {mirror: "https://mirror.example.com/files", hosts: [unused.example.com]}
  registries: {"*": {mirrors: ["https://10.7.0.5"]}}
  check: {accept: [spec.packages.source, spec.system.ntp]}
  nodes:
    - {name: air-gap-cp, role: control-plane, address: 10.7.0.11, taints: [], users: [{name: oper, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIB8Ht8Z3j6yDWPBHQtOp/R9rjWvfMYo3MSA/K6q8D86r oper@example.com]}]}
