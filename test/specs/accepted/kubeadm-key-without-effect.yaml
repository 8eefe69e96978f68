# kind's patches have this key. kubeadm warns about it, and goes on.
# gen: warning: spec.kubernetes.patches.ClusterConfiguration.metadata: ClusterConfiguration has no key "metadata" in Kubernetes 1.35, so it has no effect; remove it
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  controlPlane: {taints: []}
  profile: ubuntu2404-containerd
  users: [{name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]}]
  kubernetes: {version: v1.35.8, patches: {ClusterConfiguration: {metadata: {name: config}}}}
  nodes: [{name: k8s-master, role: control-plane, address: 192.168.31.130}]
