# The cluster of main.tf. Write your own SSH key and addresses.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: ubuntu2404-containerd        # has to match the image in main.tf
  platform: proxmox
  network: {prefixLength: 24, gateway: 192.168.1.1, nameservers: [192.168.1.1]}
  users:
    - name: ops
      sudo: "ALL=(ALL) NOPASSWD:ALL"
      kubeconfig: true
      sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]
  nodes:
    - {name: k8s-cp1, role: control-plane, address: 192.168.1.30, mac: "52:54:00:12:34:0a"}
    - {name: k8s-worker1, role: worker, address: 192.168.1.31, mac: "52:54:00:12:34:0b"}
