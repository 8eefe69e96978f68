# kube-proxy adds its usual port.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  controlPlane: {taints: []}
  profile: ubuntu2404-containerd
  users: [{name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]}]
  kubernetes: {version: v1.35.8, proxy: {config: {metricsBindAddress: 0.0.0.0, healthzBindAddress: 0.0.0.0}}}
  nodes: [{name: k8s-master, role: control-plane, address: 192.168.31.130}]
