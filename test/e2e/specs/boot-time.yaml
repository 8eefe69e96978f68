# The cluster of `make bench-boot`. tutorial.yaml says what the settings for containers are for.
apiVersion: muster/v1
kind: Cluster
metadata: {name: boot-time}
spec:
  profile: debian12-containerd
  platform: libvirt
  kubernetes:
    version: v1.37.3
    networking: {podSubnet: 10.244.0.0/16, serviceSubnet: 10.96.0.0/12}
    proxy: {mode: iptables}
    ignorePreflightErrors: [SystemVerification]
    patches:
      # The disk is the host's, which may be nearly full.
      KubeletConfiguration: {oomScoreAdj: 0, failSwapOn: false, evictionHard: {nodefs.available: 100Mi, imagefs.available: 100Mi}, imageGCHighThresholdPercent: 100}
      KubeProxyConfiguration: {oomScoreAdj: 0, conntrack: {maxPerCore: 0, min: 0}}
  containerd:
    config: {plugins: {io.containerd.grpc.v1.cri: {restrict_oom_score_adj: true}}}
  cni: {flannel: {version: v0.28.4}}
  network: {interface: host0, prefixLength: 24, gateway: 10.77.0.1, nameservers: [10.77.0.1]}
  packages:
    source: repositories
    repositories:
      - name: kubernetes
        suite: /
        baseURL: https://mirror.example.com/kubernetes/
        # The key is made with the packages, and the benchmark puts its fingerprint here.
        gpgKeys: [{url: "https://mirror.example.com/kubernetes/Release.key", fingerprint: "0000000000000000000000000000000000000000"}]
  nodes:
    - {name: k8s-master, role: control-plane, address: 10.77.0.130}
    - {name: k8s-node1, role: worker, address: 10.77.0.128}
