# Up to 1.21 every cluster's kubeadm-config has this repository.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: centos7-docker
  kubernetes: {version: v1.20.5, patches: {ClusterConfiguration: {imageRepository: k8s.gcr.io}}}
  users: [{name: admin, sshAuthorizedKeys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+"]}]
  nodes: [{name: cp1, role: control-plane, address: 10.0.0.11, taints: []}]
