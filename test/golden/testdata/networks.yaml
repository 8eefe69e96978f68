# What goes into network-config and into cloud-init's users. TestNewerConsumers renders it with each profile that has cloud-init. gen refuses
# the marked lines for renderers that would lose them, so the test takes them out there.
apiVersion: muster/v1
kind: Cluster
metadata: {name: networks}
spec:
  profile: debian12-containerd
  kubernetes:
    networking: {podSubnet: "10.244.0.0/16,fd00:10:244::/56", serviceSubnet: "10.96.0.0/12,fd00:10:96::/112"}
  network: {prefixLength: 24, gateway: "10.5.0.1,fd00:5::1", nameservers: [10.5.0.1], search: [example.com], mtu: 1450}
  users:
    - name: admin
      sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJ2gt0y8dpqK5GY5s3XbYwBVcBbzWbV7NRlPZgWQfrJZ admin@example.com]
      groups: [adm]
      sudo: "ALL=(ALL) NOPASSWD:ALL"
  nodes:
    - name: found
      role: control-plane
      address: "10.5.0.11,fd00:5::11"
      mac: "52:54:00:12:34:56"
      network:
        routes:
          - {to: 10.6.0.0/16, via: 10.5.0.2}
          - {to: 10.7.0.0/16, via: 10.8.0.1, on-link: true, metric: 50} # only netplan
        ethernets:
          lan1: {match: {macaddress: "52:54:00:12:34:57"}, mtu: 9000, addresses: [10.20.0.11/24]}
          ens5: {dhcp4: true}
          ens6: {dhcp4: true, optional: true} # only netplan
    - name: bonded
      role: worker
      address: "10.5.0.21,fd00:5::21"
      network:
        interface: bond0
        bonds:
          bond0: {interfaces: [eth0, eth1], parameters: {mode: 802.3ad, mii-monitor-interval: 100, lacp-rate: fast, transmit-hash-policy: layer3+4}}
        vlans:
          vlan10: {id: 10, link: bond0, addresses: [10.10.0.21/24], mtu: 1400}
