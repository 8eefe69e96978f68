# Three Raspberry Pis as control planes, five more and two PCs as workers, from a Kubespray inventory.
apiVersion: muster/v1
kind: Cluster
metadata: {name: pi}
spec:
  profile: debian12-containerd
  platform: metal
  architecture: arm64
  kubernetes:
    version: v1.35.8
    networking: {podSubnet: 100.64.0.0/16, serviceSubnet: 100.65.0.0/16}
    proxy: {mode: ipvs}
    renewCertificates: true
    kubelet: {config: {enforceNodeAllocatable: [pods], clusterDNS: [169.254.25.10]}}
    apiServer: {certSANs: [pi.example.com], extraArgs: {event-ttl: 1h0m0s}}
  cni: {cilium: {}}
  manifests: [./manifests/nodelocaldns.yaml]
  packages: {extra: [cifs-utils, fish, htop, lsscsi, multipath-tools, neovim, nfs-common, nut-client, nut-server, open-iscsi, pigz, sg3-utils, sudo]}
  system: {modules: [nf_conntrack], timezone: UTC}
  users: [{name: ops, sshAuthorizedKeys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJwYlhYw+VDxNE0yDVQpzWiH+Brmiso3vaREitflcnY9 ops@example.com"], sudo: "ALL=(ALL) NOPASSWD: ALL", kubeconfig: true}]
  controlPlane:
    kubernetes: {kubelet: {config: {kubeReserved: {cpu: 100m, memory: 256Mi}, systemReserved: {cpu: 200m, memory: 1Gi}}}}
  worker:
    labels: {node-role.kubernetes.io/node: ""}
    kubernetes: {kubelet: {config: {kubeReserved: {cpu: 300m, memory: 512Mi}, systemReserved: {cpu: 100m, memory: 512Mi}}}}
  nodes:
    - {name: pi-cp1, role: control-plane, address: 10.0.10.11}
    - {name: pi-cp2, role: control-plane, address: 10.0.10.12}
    - {name: pi-cp3, role: control-plane, address: 10.0.10.13}
    - {name: pc1, role: worker, architecture: amd64, kubernetes: {kubelet: {config: {kubeReserved: {memory: 1Gi}, systemReserved: {memory: 1Gi}}}}}
    - {name: pc2, role: worker, architecture: amd64, kubernetes: {kubelet: {config: {kubeReserved: {memory: 1Gi}, systemReserved: {memory: 1Gi}}}}}
    - {name: pi3, role: worker}
    - {name: pi4, role: worker}
    - {name: pi5, role: worker}
    - {name: pi6, role: worker}
    - {name: pi7, role: worker}
