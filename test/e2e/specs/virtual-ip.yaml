# Three control planes with an address that moves between them, on machines that are systemd-nspawn containers. tutorial.yaml says what the
# settings for containers are for.
apiVersion: muster/v1
kind: Cluster
metadata: {name: moving}
spec:
  profile: ./debian12-keepalived.yaml
  kubernetes:
    version: v1.34.3
    virtualIP: 10.77.0.100
    # The renewal of certificates has to follow these, and the two settings in ClusterConfiguration.
    certificatesDir: /etc/kubernetes/certs
    apiServer: {bindPort: 8443}
    proxy: {mode: iptables}
    ignorePreflightErrors: [SystemVerification]
    patches:
      ClusterConfiguration: {encryptionAlgorithm: ECDSA-P256, certificateValidityPeriod: 4800h0m0s}
      KubeletConfiguration: {oomScoreAdj: 0, failSwapOn: false}
      KubeProxyConfiguration: {oomScoreAdj: 0, conntrack: {maxPerCore: 0, min: 0}}
      InitConfiguration: {timeouts: {controlPlaneComponentHealthCheck: 15m, kubeletHealthCheck: 10m, kubernetesAPICall: 5m, tlsBootstrap: 15m}}
      JoinConfiguration: {timeouts: {controlPlaneComponentHealthCheck: 15m, kubeletHealthCheck: 10m, kubernetesAPICall: 5m, tlsBootstrap: 15m}}
  containerd:
    config: {plugins: {io.containerd.grpc.v1.cri: {restrict_oom_score_adj: true}}}
  network: {interface: host0, prefixLength: 24, gateway: 10.77.0.1, nameservers: [10.77.0.1]}
  packages: {preinstalled: true}
  users:
    - name: admin
      sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA reader]
      kubeconfig: true
  images:
    preload:
      - {path: /opt/images/node.tar, sha256: "0000000000000000000000000000000000000000000000000000000000000000"}
      - {path: /opt/images/control-plane.tar, sha256: "0000000000000000000000000000000000000000000000000000000000000000"}
  nodes:
    - {name: cp1, role: control-plane, address: 10.77.0.11}
    - {name: cp2, role: control-plane, address: 10.77.0.12}
    - {name: cp3, role: control-plane, address: 10.77.0.13}
