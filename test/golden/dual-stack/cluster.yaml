# IPv4 and IPv6: static addresses in each kind of network files, also on a VLAN on a bond, and a pool that takes what a router announces.
apiVersion: muster/v1
kind: Cluster
metadata: {name: dual}
spec:
  profile: debian12-containerd
  kubernetes:
    version: v1.35.11
    networking: {podSubnet: "10.244.0.0/16,fd00:10:244::/56", serviceSubnet: "10.96.0.0/12,fd00:10:96::/112"}
  network: {interface: eth0, prefixLength: 24, gateway: 10.1.0.1, nameservers: [10.1.0.1, "fd00:1::1"]}
  nodes:
    - {name: cp1, role: control-plane, address: "10.1.0.11,fd00:1::11"}
    - name: flatcar
      role: control-plane
      address: "10.1.0.12,fd00:1::12"
      profile: flatcar-containerd
      network:
        interface: vlan5
        gateway: "10.1.0.1,fe80::1"
        bonds: {bond0: {interfaces: [eth0, eth1], parameters: {mode: active-backup}}}
        vlans: {vlan5: {id: 5, link: bond0}}
    - {name: fcos, role: control-plane, address: "10.1.0.13,fd00:1::13", profile: fcos-containerd}
  pools:
    - {name: burst, role: worker, maxNodes: 10, profile: el9-containerd, platform: ec2, system: {firewall: ports}}
