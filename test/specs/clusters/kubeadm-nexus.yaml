# Three control planes behind haproxy, with all images from a Nexus, from a kubeadm configuration.
apiVersion: muster/v1
kind: Cluster
metadata: {name: lab}
spec:
  profile: ubuntu2204-containerd
  kubernetes:
    version: v1.35.8
    clusterName: kubernetes
    controlPlaneEndpoint: 10.70.1.4:6443
    imageRepository: nexus.example.com:8122
    networking: {podSubnet: 172.16.0.0/16}
    dnsImageRepository: nexus.example.com:8122/coredns
  cni:
    flannel: {image: "nexus.example.com:8122/flannel/flannel", cniPluginImage: "nexus.example.com:8122/flannel/flannel-cni-plugin:v1.8.0-flannel1"}
  system: {hosts: [{address: 10.70.1.5, names: [nexus.example.com]}]}
  registries: {"nexus.example.com:8122": {ca: ./manifests/nexus-ca.crt}}
  users: [{name: ops, sshAuthorizedKeys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJwYlhYw+VDxNE0yDVQpzWiH+Brmiso3vaREitflcnY9 ops@example.com"], sudo: "ALL=(ALL) NOPASSWD:ALL", kubeconfig: true}]
  nodes:
    - {name: control-plane1, role: control-plane, address: 10.70.1.50}
    - {name: control-plane2, role: control-plane, address: 10.70.1.51}
    - {name: control-plane3, role: control-plane, address: 10.70.1.52}
    - {name: gpu1, role: worker, address: 10.70.1.60}
