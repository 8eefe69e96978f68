# Two Fedora CoreOS machines with Cilium, from a k0sctl configuration.
apiVersion: muster/v1
kind: Cluster
metadata: {name: materials}
spec:
  profile: fcos-containerd
  platform: metal
  kubernetes:
    version: v1.35.8
    networking: {podSubnet: 10.244.0.0/16, serviceSubnet: 10.96.0.0/12, dnsDomain: materials.example.net}
    apiServer: {certSANs: [materials.example.net, node1.example.net], extraArgs: {service-node-port-range: 80-32767}}
    proxy: {mode: none}
  cni: {cilium: {}}
  users: [{name: core, sshAuthorizedKeys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJwYlhYw+VDxNE0yDVQpzWiH+Brmiso3vaREitflcnY9 ops@example.com"]}]
  controlPlane: {taints: []}
  nodes:
    - {name: node1, role: control-plane, address: 10.120.2.11}
    - {name: node2, role: worker, address: 10.120.2.12}
