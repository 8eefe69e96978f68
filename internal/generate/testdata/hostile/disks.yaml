# Selectors of disks, and commands before the mounts.
apiVersion: muster/v1
kind: Cluster
metadata: {name: hostile-disks}
spec:
  profile: debian12-containerd
  diskSelector: {minSize: 200G, maxSize: 600G, model: System SSD, transport: sata, rotational: false}
  rootSize: 100Gi
  commands: {beforeMounts: [true before the mounts, true for a mirror, true for a group, true for a key]}
  system:
    mounts:
      - {path: /srv/bulk, label: chosen, diskSelector: {minSize: 2T, maxSize: 9T, model: bulky, transport: sas}, fsType: ext4, format: true}
  nodes:
    - {name: disks-cp, role: control-plane, address: 10.8.0.11, taints: [], users: [{name: oper, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIB8Ht8Z3j6yDWPBHQtOp/R9rjWvfMYo3MSA/K6q8D86r oper@example.com]}]}
