# Kubernetes 1.36 has this field.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  controlPlane: {taints: []}
  profile: ubuntu2404-containerd
  users: [{name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]}]
  kubernetes: {version: v1.37.3, kubelet: {config: {memoryReservationPolicy: TieredReservation}}}
  nodes: [{name: k8s-master, role: control-plane, address: 192.168.31.130}]
