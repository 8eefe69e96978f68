# sudoers(5) wants a backslash before a colon in an argument.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  controlPlane: {taints: []}
  profile: ubuntu2404-containerd
  users: [{name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com], sudo: 'ALL=(root) NOPASSWD: /usr/bin/chown -R www-data\:www-data /srv/www'}]
  nodes: [{name: k8s-master, role: control-plane, address: 192.168.31.130}]
