# The firewall opens the port, and the first boot restarts ssh.socket.
apiVersion: muster/v1
kind: Cluster
metadata: {name: shop}
spec:
  profile: ubuntu2404-containerd
  users: [{name: ops, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ ops@example.com]}]
  system: {firewall: ports, firewallTrusted: [10.40.0.0/24]}
  files: [{path: /etc/ssh/sshd_config.d/10-port.conf, contents: "Port 2222\n"}]
  nodes:
    - {name: cp1, role: control-plane, address: 10.40.0.11}
    - {name: w1, role: worker, address: 10.40.0.21}
