# A control plane and a worker with Enterprise Linux 10.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: el10-containerd
  kubernetes: {version: v1.37.3}
  cni: {flannel: {version: v0.28.4}}
  network: {interface: eth0, netmask: 255.255.255.0, gateway: 192.168.31.2, nameservers: [223.5.5.5]}
  nodes:
    - {name: k8s-master, role: control-plane, address: 192.168.31.130}
    - {name: k8s-node1,  role: worker,        address: 192.168.31.128, network: {ethernets: {eth1: {dhcp4: true}}}}
