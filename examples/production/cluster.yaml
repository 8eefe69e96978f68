# A highly available cluster. docs/boot/production.md says what to change, and how to create it.
apiVersion: muster/v1
kind: Cluster
metadata: {name: production}
spec:
  profile: debian13-containerd2
  platform: libvirt
  # secretsFingerprint:               # gen fills this in when it creates cluster.secrets
  kubernetes:
    version: v1.37.3
    virtualIP: 192.0.2.10             # a free IP address in the nodes' network
    hardening: cis
    encryptSecrets: true
    proxy: {mode: none}               # Cilium replaces kube-proxy
    networking:                       # these cannot change later
      podSubnet: 10.244.0.0/16
      serviceSubnet: 10.96.0.0/12
  cni:
    cilium:
      version: 1.20.2
      valuesFiles: [./cilium.yaml]
  charts:
    - name: flux
      namespace: flux-system
      chart: oci://ghcr.io/fluxcd-community/charts/flux2
      version: 2.18.3
      valuesFiles: [./flux.yaml, ./private/flux.yaml]
  manifests: [./flux-sync.yaml]
  backup:
    command: "rclone copy {} backups:production-backups"
  system:
    firewall: ports
    firewallTrusted: [192.0.2.0/24]   # the nodes' network; other addresses cannot reach etcd, the kubelet or VXLAN
  network:
    interface: enp1s0
    prefixLength: 24
    gateway: 192.0.2.1
    nameservers: [192.0.2.1]
  users:
    - name: ops
      sudo: "ALL=(ALL) NOPASSWD:ALL"
      sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]
  cloudConfig: [./site.cfg]
  controlPlane:
    packages: {extra: [rclone]}
    files:
      - {path: /root/.config/rclone/rclone.conf, source: ./private/rclone.conf, mode: "0600"}
  worker:
    system:
      mounts:                         # for local PersistentVolumes; each worker needs one blank disk of this size
        - {path: /var/lib/data, diskSelector: {minSize: 50G}, label: data, fsType: ext4, format: true}
  nodes:
    - {name: cp1, role: control-plane, address: 192.0.2.11}
    - {name: cp2, role: control-plane, address: 192.0.2.12}
    - {name: cp3, role: control-plane, address: 192.0.2.13}
    - {name: w1, role: worker, address: 192.0.2.21}
    - {name: w2, role: worker, address: 192.0.2.22}
    - {name: w3, role: worker, address: 192.0.2.23}
