# What the clusters of gen apply begin with. Each case adds its machines and settings, and gen of every release has to read this file.
# tutorial.yaml says what the settings for containers are for.
apiVersion: muster/v1
kind: Cluster
metadata: {name: e2e}
spec:
  profile: debian12-containerd
  kubernetes:
    version: v1.33.4
    networking: {podSubnet: 10.244.0.0/16, serviceSubnet: 10.96.0.0/12}
    proxy: {mode: iptables}
    ignorePreflightErrors: [SystemVerification]
    etcd: {extraArgs: {heartbeat-interval: "300", election-timeout: "3000"}}
    patches:
      # The disk is the host's, which may be nearly full.
      KubeletConfiguration: {oomScoreAdj: 0, failSwapOn: false, imageGCHighThresholdPercent: 100,
        evictionHard: {nodefs.available: 100Mi, imagefs.available: 100Mi}}
      KubeProxyConfiguration: {oomScoreAdj: 0, conntrack: {maxPerCore: 0, min: 0}, iptables: {syncPeriod: 47s}}
      InitConfiguration: {timeouts: {controlPlaneComponentHealthCheck: 15m, kubeletHealthCheck: 10m, kubernetesAPICall: 5m, tlsBootstrap: 15m}}
      JoinConfiguration: {timeouts: {controlPlaneComponentHealthCheck: 15m, kubeletHealthCheck: 10m, kubernetesAPICall: 5m, tlsBootstrap: 15m}}
  containerd:
    config: {plugins: {io.containerd.grpc.v1.cri: {restrict_oom_score_adj: true}}}
  cni: {flannel: {version: v0.28.4}}
  packages:
    source: repositories
    repositories:
      - name: kubernetes
        suite: /
        baseURL: https://pkgs.k8s.io/core:/stable:/v1.33/deb/
        # The key is made with the packages, and the harness puts its fingerprint here.
        gpgKeys: [{url: "https://mirror.example.com/kubernetes/Release.key", fingerprint: "0000000000000000000000000000000000000000"}]
  users:
    - name: admin
      # The harness puts the keys of Alice and Bob here.
      sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA reader]
      sudo: "ALL=(ALL) NOPASSWD:ALL"
      kubeconfig: true
  nodes:
    - name: cp1
      role: control-plane
      address: 10.77.0.11
      network: {interface: host0, prefixLength: 24, gateway: 10.77.0.1, nameservers: [10.77.0.1]}
