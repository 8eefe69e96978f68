# What this release added: golden files, and the list of machines in out/manifest.json.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: ubuntu2404-containerd
  kubernetes: {version: v1.35.11, encryptSecrets: true}
  users: [{name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+]}]
  network: {interface: eth0, prefixLength: 24, gateway: 10.1.0.1, nameservers: [10.1.0.1]}
  registries:
    harbor.example.com: {username: puller, password: {source: ./puller.txt}}
  files: [{path: /etc/motd, source: ./motd}]
  nodes:
    - {name: cp1, role: control-plane, address: 10.1.0.11}
    - {name: w1, role: worker, address: 10.1.0.21}
    - {name: w2, role: worker, address: 10.1.0.22, profile: flatcar-containerd}
  pools:
    - {name: burst, role: worker, maxNodes: 10}
