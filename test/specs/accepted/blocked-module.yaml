# A hardening file blocks a module that containerd needs.
# gen: warning: spec.files[0].contents: cp1 needs the module overlay, which "install overlay /bin/false" blocks; remove that line
apiVersion: muster/v1
kind: Cluster
metadata: {name: shop}
spec:
  profile: ubuntu2404-containerd
  users: [{name: ops, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ ops@example.com]}]
  files: [{path: /etc/modprobe.d/cis.conf, contents: "install cramfs /bin/false\ninstall overlay /bin/false\nblacklist overlay\n"}]
  nodes:
    - {name: cp1, role: control-plane, address: 10.40.0.11}
    - {name: w1, role: worker, address: 10.40.0.21}
