# DHCP gives the nodes the addresses that the spec has.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  users: [{name: ops, sshAuthorizedKeys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJwYlhYw+VDxNE0yDVQpzWiH+Brmiso3vaREitflcnY9 ops@example.com"]}]
  profile: debian12-containerd
  network: {interface: eno1, vlans: {eno1.30: {id: 30, link: eno1}}}
  nodes: [{name: a, role: control-plane, address: 10.0.0.11}, {name: b, role: worker, address: 10.0.0.12}]
