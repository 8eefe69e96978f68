# A consultancy's Rocky Linux machines on a VLAN trunk, from kubeadm with scripts.
apiVersion: muster/v1
kind: Cluster
metadata: {name: office}
spec:
  profile: el9-containerd
  platform: metal
  kubernetes:
    version: v1.35.8
    networking: {podSubnet: 192.168.0.0/16}
    proxy: {mode: ipvs}
  cni: {cilium: {}}
  packages: {extra: [cockpit, jq, wget, tar]}
  units: [{name: cockpit.socket, enabled: true}]
  system:
    selinux: permissive
    firewall: ports
    firewallPorts: [9090/tcp] # Cockpit
    sysctl:
      fs.file-max: "1048576"
      net.ipv4.conf.eno1/10.rp_filter: "2"
      net.ipv4.conf.eno1/30.rp_filter: "2"
  files:
    - {path: /etc/security/limits.d/90-nofile.conf, contents: "* soft nofile 1048576\n* hard nofile 1048576\n"}
  users: [{name: ops, sshAuthorizedKeys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJwYlhYw+VDxNE0yDVQpzWiH+Brmiso3vaREitflcnY9 ops@example.com"], sudo: "ALL=(ALL) NOPASSWD:ALL", kubeconfig: true}]
  network:
    interface: eno1.44
    prefixLength: 24
    gateway: 10.60.4.1
    nameservers: [10.60.1.53, 10.60.4.1]
    vlans:
      eno1.44: {id: 44, link: eno1}
      eno1.10: {id: 10, link: eno1}
      eno1.30: {id: 30, link: eno1}
      eno1.41: {id: 41, link: eno1}
      eno1.43: {id: 43, link: eno1}
  nodes:
    - {name: control01, role: control-plane, address: 10.60.4.11, network: {ethernets: {enp5s0: {addresses: [10.60.4.21/24]}}}}
    - {name: worker01, role: worker, address: 10.60.4.31, network: {ethernets: {enp5s0: {addresses: [10.60.4.41/24]}}}}
    - {name: worker02, role: worker, address: 10.60.4.32, network: {ethernets: {enp5s0: {addresses: [10.60.4.42/24]}}}}
