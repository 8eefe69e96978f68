# One control plane and two workers of Debian 13 with Kubernetes 1.34, as systemd-nspawn containers: Debian13_Tutorial boots them. tutorial.yaml beside
# it says what the settings in patches, containerd.config and ignorePreflightErrors are for.
apiVersion: muster/v1
kind: Cluster
metadata: {name: debian13}
spec:
  profile: debian13-containerd
  kubernetes:
    version: v1.34.3
    networking: {podSubnet: 10.244.0.0/16, serviceSubnet: 10.96.0.0/12}
    proxy: {mode: iptables} # ipvs is a module that the host would have to load
    # The check runs modprobe for the kernel's configuration, and there is no module tree in a container.
    ignorePreflightErrors: [SystemVerification]
    patches:
      # Without CAP_SYS_RESOURCE no score may be lowered below that of the container.
      KubeletConfiguration: {oomScoreAdj: 0, failSwapOn: false}
      # Connection tracking is the host kernel's: its limits are not a container's to set.
      KubeProxyConfiguration: {oomScoreAdj: 0, conntrack: {maxPerCore: 0, min: 0}}
      # Several machines share the cores of one.
      InitConfiguration: {timeouts: {controlPlaneComponentHealthCheck: 15m, kubeletHealthCheck: 10m, kubernetesAPICall: 5m, tlsBootstrap: 15m}}
      JoinConfiguration: {timeouts: {controlPlaneComponentHealthCheck: 15m, kubeletHealthCheck: 10m, kubernetesAPICall: 5m, tlsBootstrap: 15m}}
  containerd:
    config: {plugins: {io.containerd.grpc.v1.cri: {restrict_oom_score_adj: true}}}
  cni: {flannel: {version: v0.28.4}}
  network: {interface: host0, prefixLength: 24, gateway: 10.77.0.1, nameservers: [10.77.0.1]}
  packages: {preinstalled: true}
  # The image of the machines holds these archives. The harness puts their digests here.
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
