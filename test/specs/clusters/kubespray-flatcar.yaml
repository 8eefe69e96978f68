# A factory's five Flatcar machines, from a Kubespray inventory.
apiVersion: muster/v1
kind: Cluster
metadata: {name: factory}
spec:
  profile: flatcar-containerd
  platform: metal
  kubernetes:
    version: v1.35.8
    networking: {podSubnet: 10.233.64.0/18, serviceSubnet: 10.233.0.0/18}
    proxy: {mode: ipvs, config: {ipvs: {strictARP: true}}}
    kubelet: {config: {clusterDNS: [169.254.25.10]}}
    apiServer: {extraArgs: {event-ttl: 1h0m0s}}
  cni: {calico: {}}
  manifests: [./manifests/nodelocaldns.yaml, ./manifests/metallb.yaml, ./manifests/metrics-server.yaml]
  charts:
    - name: ingress-nginx
      namespace: ingress-nginx
      chart: https://files.example.com/ingress-nginx-4.15.1.tgz
      sha256: 00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff
  users: [{name: core, sshAuthorizedKeys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJwYlhYw+VDxNE0yDVQpzWiH+Brmiso3vaREitflcnY9 ops@example.com"]}]
  network: {interface: eth0, prefixLength: 24, gateway: 10.20.7.1, nameservers: [10.20.7.2], search: [intranet.example.com]}
  controlPlane: {taints: []}
  nodes:
    - {name: node1, role: control-plane, address: 10.20.7.101}
    - {name: node2, role: control-plane, address: 10.20.7.102}
    - {name: node4, role: control-plane, address: 10.20.7.104}
    - {name: node3, role: worker, address: 10.20.7.103}
    - {name: node5, role: worker, address: 10.20.7.105}
