# Six virtual machines with Rocky Linux in an office behind an HTTP proxy, from Kubespray with Vagrant.
apiVersion: muster/v1
kind: Cluster
metadata: {name: office}
spec:
  profile: el9-containerd
  kubernetes:
    version: v1.35.12
    networking: {podSubnet: 10.233.64.0/18, serviceSubnet: 10.233.0.0/18}
  cni: {calico: {}}
  system:
    timezone: Asia/Shanghai
    firewall: disabled
    ntp: {servers: [cn.pool.ntp.org, ntp1.aliyun.com, ntp2.aliyun.com]}
    proxy: {http: "http://10.114.21.101:7890", https: "http://10.114.21.101:7890", no: [10.0.0.0/8, .corp.example.com]}
    offload: [{interfaces: [eth0, eth1], features: {tx-checksum-ip-generic: false}}]
  network:
    interface: eth1
    netmask: 255.255.240.0
    gateway: 10.114.16.1
    ethernets: {eth0: {dhcp4: true}}
  registries:
    quay.io: {mirrors: ["http://harbor.corp.example.com"]}
    harbor.corp.example.com: {username: robot, password: only-for-tests}
  users: [{name: ops, sshAuthorizedKeys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJwYlhYw+VDxNE0yDVQpzWiH+Brmiso3vaREitflcnY9 ops@example.com"], sudo: "ALL=(ALL) NOPASSWD:ALL", kubeconfig: true}]
  nodes:
    - {name: k8s-1, role: control-plane, address: 10.114.24.101}
    - {name: k8s-2, role: worker, address: 10.114.24.102}
    - {name: k8s-3, role: worker, address: 10.114.24.103}
    - {name: k8s-4, role: worker, address: 10.114.24.104}
    - {name: k8s-5, role: worker, address: 10.114.24.105}
    - {name: k8s-6, role: worker, address: 10.114.24.106}
