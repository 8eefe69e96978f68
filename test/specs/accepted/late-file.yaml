# The first boot restarts multipathd and journald, and fetches and trusts the CA before the packages.
apiVersion: muster/v1
kind: Cluster
metadata: {name: shop}
spec:
  profile: ubuntu2404-containerd
  users: [{name: ops, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ ops@example.com]}]
  files:
    - {path: /etc/multipath.conf, contents: "blacklist {\n  devnode \"^sd[a-z0-9]+\"\n}\n"}
    - {path: /etc/systemd/journald.conf.d/size.conf, contents: "[Journal]\nSystemMaxUse=200M\n"}
    - {path: /usr/local/share/ca-certificates/shop.crt, source: "https://files.example.org/shop.crt", sha256: 00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff}
  nodes:
    - {name: cp1, role: control-plane, address: 10.40.0.11}
    - {name: w1, role: worker, address: 10.40.0.21}
