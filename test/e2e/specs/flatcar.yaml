# One control plane and two workers that Ignition sets up, as Flatcar's machines: the cases of Flatcar boot them as systemd-nspawn containers. tutorial.yaml
# says what the settings for containers are for.
apiVersion: muster/v1
kind: Cluster
metadata: {name: e2e}
spec:
  # The built-in profile flatcar-containerd, with programs that a web server of the harness has. The harness writes this file.
  profile: ./flatcar-containerd.yaml
  kubernetes:
    version: v1.34.3
    networking: {podSubnet: 10.244.0.0/16, serviceSubnet: 10.96.0.0/12}
    proxy: {mode: iptables}
    ignorePreflightErrors: [SystemVerification]
    patches:
      KubeletConfiguration: {oomScoreAdj: 0, failSwapOn: false}
      KubeProxyConfiguration: {oomScoreAdj: 0, conntrack: {maxPerCore: 0, min: 0}}
      InitConfiguration: {timeouts: {controlPlaneComponentHealthCheck: 15m, kubeletHealthCheck: 10m, kubernetesAPICall: 5m, tlsBootstrap: 15m}}
      JoinConfiguration: {timeouts: {controlPlaneComponentHealthCheck: 15m, kubeletHealthCheck: 10m, kubernetesAPICall: 5m, tlsBootstrap: 15m}}
  containerd:
    config: {plugins: {io.containerd.grpc.v1.cri: {restrict_oom_score_adj: true}}}
  cni: {flannel: {version: v0.28.4}}
  network: {interface: host0, prefixLength: 24, gateway: 10.77.0.1, nameservers: [10.77.0.1]}
  # No registry can be reached: the disk holds these archives, and the harness puts their digests here.
  images:
    preload:
      - {path: /opt/images/node.tar, sha256: "0000000000000000000000000000000000000000000000000000000000000000"}
  controlPlane:
    images:
      preload:
        - {path: /opt/images/node.tar, sha256: "0000000000000000000000000000000000000000000000000000000000000000"}
        - {path: /opt/images/control-plane.tar, sha256: "0000000000000000000000000000000000000000000000000000000000000000"}
  nodes:
    - {name: k8s-master, role: control-plane, address: 10.77.0.130, aliases: [master]}
    - {name: k8s-node1, role: worker, address: 10.77.0.128, aliases: [node1]}
    - {name: k8s-node2, role: worker, address: 10.77.0.129, aliases: [node2]}
