apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: centos7-docker
  kubernetes: {version: v1.21.14, apiServer: {bindPort: 32803, extraArgs: {}}}
  users: [{name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+]}]
  nodes: [{name: cp1, role: control-plane, address: 10.0.0.1}, {name: w1, role: worker, address: 10.0.0.2}]
