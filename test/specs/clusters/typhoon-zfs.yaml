# One server that is installed over the network and then changes over to an image with ZFS, from a Typhoon module.
apiVersion: muster/v1
kind: Cluster
metadata: {name: lab}
spec:
  profile: fcos-containerd
  platform: metal
  pxe: {baseURL: "http://matchbox.example.com:8080"}
  kubernetes:
    version: v1.36.4
    proxy: {mode: none}
  cni: {cilium: {}}
  users: [{name: core, sshAuthorizedKeys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJwYlhYw+VDxNE0yDVQpzWiH+Brmiso3vaREitflcnY9 ops@example.com"]}]
  commands:
    before: ["rpm-ostree rebase --reboot ostree-unverified-registry:registry.example.com/fcos-zfs@sha256:0000000000000000000000000000000000000000000000000000000000000000"]
  units:
    - {name: zincati.service, mask: true}
    - {name: zfs-import.target, enabled: true}
    - {name: zfs-import-scan.service, enabled: true}
    - {name: zfs-mount.service, enabled: true}
    - {name: zfs.target, enabled: true}
  controlPlane: {taints: []}
  nodes:
    - {name: server1, role: control-plane, address: 10.131.0.6, aliases: [server1.example.com], mac: "52:54:00:00:00:90", disk: /dev/disk/by-id/scsi-0example0}
