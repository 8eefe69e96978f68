# Most cloud-init documents write units so.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  controlPlane: {taints: []}
  profile: ubuntu2404-containerd
  users: [{name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]}]
  files: [{path: /etc/systemd/system/foo.service, contents: "[Service]\nExecStart=/usr/bin/true\n[Install]\nWantedBy=multi-user.target\n"}]
  commands: {before: ["systemctl daemon-reload && systemctl enable --now foo"]}
  nodes: [{name: k8s-master, role: control-plane, address: 192.168.31.130}]
