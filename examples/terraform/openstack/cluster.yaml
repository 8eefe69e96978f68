# The cluster of main.tf. Write your own SSH key and URL.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: ubuntu2404-containerd        # has to match the image in main.tf
  platform: openstack
  rendezvous: {url: "https://files.example.com/rendezvous-amd64"}   # upload what gen names before you apply
  users:
    - name: ops
      sudo: "ALL=(ALL) NOPASSWD:ALL"
      kubeconfig: true
      sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]
  nodes:
    - {name: k8s-cp1, role: control-plane, address: 10.0.1.10}
    - {name: k8s-worker1, role: worker, address: 10.0.1.11}
  pools:
    - {name: burst, role: worker, maxNodes: 20}
