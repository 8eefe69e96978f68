# A firewall whose ports follow the settings of Cilium, with one more for an add-on: with firewalld, and with nftables and trusted networks.
apiVersion: muster/v1
kind: Cluster
metadata: {name: ports}
spec:
  profile: rocky9-containerd
  system: {firewall: ports, firewallPorts: [9100/tcp]}
  cni: {cilium: {values: {routingMode: native, autoDirectNodeRoutes: true, encryption: {enabled: true, type: ipsec}, prometheus: {enabled: true}}}}
  users: [{name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]}]
  nodes:
    - {name: cp1, role: control-plane, address: 10.0.0.11}
    - {name: w1, role: worker, address: 10.0.0.21}
    - {name: w2, role: worker, address: 10.0.0.22, profile: flatcar-containerd, system: {firewallTrusted: [10.0.0.0/24]}}
