# An address that moves between three control planes. Other people know it by a name, which the machines have in their hosts.
apiVersion: muster/v1
kind: Cluster
metadata: {name: moving}
spec:
  profile: rocky9-containerd
  kubernetes: {virtualIP: 10.0.0.100, controlPlaneEndpoint: k8s.example.com, encryptSecrets: true, audit: Metadata, podSecurity: baseline}
  system: {firewall: ports, hosts: [{address: 10.0.0.100, names: [k8s.example.com]}]}
  users: [{name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]}]
  check: {nginx: {image: "nginx:1.28-alpine"}}
  nodes:
    - {name: cp1, role: control-plane, address: 10.0.0.11}
    - {name: cp2, role: control-plane, address: 10.0.0.12}
    - {name: cp3, role: control-plane, address: 10.0.0.13}
    - {name: w1, role: worker, address: 10.0.0.21}
