apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  revoked: [nodes/gone1]
  nodes: [{name: cp, role: control-plane, address: 10.0.0.10}]
  profile: debian12-containerd
  architecture: amd64 # or arm64
  platform: hetzner # or openstack
  rendezvous: {delivery: url, url: "https://example.com/1/rendezvous", filesURL: "https://example.com/1"}
  check:
    accept:
      - spec.system # or spec.users
  kubernetes:
    version: v1.34.3
    imageRepository: registry1.example.com
    dnsImageRepository: dns1.example.com
    dryRun: false
    hardening: none # or cis
    audit:
      level: Metadata # or Request
    podSecurity:
      enforce: baseline # or restricted
      warn: baseline # or restricted
      audit: baseline # or restricted
      exemptNamespaces: [a1]
    etcd: {extraArgs: {snapshot-count: "5000"}}
    kubelet: {maxPods: 50}
    proxy:
      mode: iptables # or nftables
      config: {iptables: {syncPeriod: 31s}}
  cni:
    flannel:
      image: example.com/flannel1
      cniPluginImage: example.com/plugin:1
      backend: vxlan # or host-gw
  manifests:
    - file: ./addon.yaml # or ./addon2.yaml
  registries:
    a.example.com: {ca: ./ca1.crt, username: u1, password: {source: ./password1.txt}, mirrors: ["https://m1.example.com"]}
    b.example.com: {insecure: true, username: u, password: {text: only-for-tests}}
  packages:
    gpgCheck: true
    extra: [tree]
    source: profile # or repositories
    repositories:
      - {name: r1, baseURL: "https://example.com/1", suite: s1, components: [c1],
        gpgKeys: [{url: "https://example.com/1.key", fingerprint: A1A1A1A1A1A1A1A1A1A1A1A1A1A1A1A1A1A1A1A1}]}
  users:
    - name: ops
      groups:
        - adm # or sudo
  files:
    - path: /etc/a1
      source: ./policy1.yaml
      owner: root # or ops
    - {path: /opt/link, link: /opt/a1}
  trustedCAs: [./ca1.crt]
  system:
    firewall: ports
    firewallPorts: [81/tcp]
    firewallFrom: [10.0.0.0/16]
    firewallTrusted: [10.0.0.0/16]
    swap: disabled # or keep
    timezone: Asia/Tokyo # or UTC
  controlPlane:
    taints:
      - key: a
        effect: NoSchedule # or PreferNoSchedule
