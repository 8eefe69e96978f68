# Three control planes and two workers on machines that are systemd-nspawn containers: Debian12_FounderLost boots it. tutorial.yaml beside it says what the
# settings for containers are for.
apiVersion: muster/v1
kind: Cluster
metadata: {name: e2e}
spec:
  profile: debian12-containerd
  kubernetes:
    version: v1.34.3
    proxy: {mode: iptables}
    ignorePreflightErrors: [SystemVerification]
    patches:
      KubeletConfiguration: {oomScoreAdj: 0, failSwapOn: false}
      KubeProxyConfiguration: {oomScoreAdj: 0, conntrack: {maxPerCore: 0, min: 0}}
      InitConfiguration: {timeouts: {controlPlaneComponentHealthCheck: 15m, kubeletHealthCheck: 10m, kubernetesAPICall: 5m, tlsBootstrap: 15m}}
      JoinConfiguration: {timeouts: {controlPlaneComponentHealthCheck: 15m, kubeletHealthCheck: 10m, kubernetesAPICall: 5m, tlsBootstrap: 15m}}
  containerd:
    config: {plugins: {io.containerd.grpc.v1.cri: {restrict_oom_score_adj: true}}}
  network: {interface: host0, prefixLength: 24, gateway: 10.77.0.1, nameservers: [10.77.0.1]}
  packages: {preinstalled: true}
  images:
    preload:
      - {path: /opt/images/node.tar, sha256: "0000000000000000000000000000000000000000000000000000000000000000"}
  controlPlane:
    images:
      preload:
        - {path: /opt/images/node.tar, sha256: "0000000000000000000000000000000000000000000000000000000000000000"}
        - {path: /opt/images/control-plane.tar, sha256: "0000000000000000000000000000000000000000000000000000000000000000"}
  nodes:
    - {name: cp1, role: control-plane, address: 10.77.0.11}
    - {name: cp2, role: control-plane, address: 10.77.0.12}
    - {name: cp3, role: control-plane, address: 10.77.0.13}
    - {name: w1, role: worker, address: 10.77.0.21}
    - {name: w2, role: worker, address: 10.77.0.22}
