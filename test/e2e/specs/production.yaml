# What examples/production needs on the test host. gen merges this file into the example's spec.
# tutorial.yaml says what the settings for containers are for. The harness adds the nodes, with a loop device for each worker.
metadata: {name: production}
spec:
  profile: ./debian13-older.yaml
  kubernetes:
    version: v1.33.4
    virtualIP: 10.77.0.100
    ignorePreflightErrors: [SystemVerification]
    etcd: {extraArgs: {heartbeat-interval: "300", election-timeout: "3000"}}
    # The machines share two cores, so a leader may be late to renew its Lease.
    controllerManager: {extraArgs: {leader-elect-lease-duration: 60s, leader-elect-renew-deadline: 45s, leader-elect-retry-period: 8s}}
    scheduler: {extraArgs: {leader-elect-lease-duration: 60s, leader-elect-renew-deadline: 45s, leader-elect-retry-period: 8s}}
    patches:
      KubeletConfiguration: {oomScoreAdj: 0, failSwapOn: false}
      InitConfiguration: {timeouts: {controlPlaneComponentHealthCheck: 15m, kubeletHealthCheck: 10m, kubernetesAPICall: 5m, tlsBootstrap: 15m}}
      JoinConfiguration: {timeouts: {controlPlaneComponentHealthCheck: 15m, kubeletHealthCheck: 10m, kubernetesAPICall: 5m, tlsBootstrap: 15m}}
  check: {accept: [spec.kubernetes.version]}
  containerd:
    config: {plugins: {io.containerd.grpc.v1.cri: {restrict_oom_score_adj: true}}}
  system: {firewallTrusted: [10.77.0.0/25], firewallPorts: [9100/tcp]} # as the firewall's probes expect
  network: {interface: host0, gateway: 10.77.0.1, nameservers: [10.77.0.1]}
  # The harness puts the digests and the fingerprint of what it has built in place of the words in capitals.
  helm: {url: "https://mirror.example.com/helm.tar.gz", sha256: HELM}
  packages:
    source: repositories
    extra: [e2fsprogs] # as in Debian's cloud image
    repositories:
      - name: kubernetes
        suite: /
        baseURL: https://pkgs.k8s.io/core:/stable:/v1.33/deb/
        gpgKeys: [{url: "https://mirror.example.com/kubernetes/Release.key", fingerprint: FINGERPRINT}]
  cni:
    cilium:
      version: null
      chart: https://mirror.example.com/cilium.tgz
      sha256: CILIUM
      values:
        image: {repository: mirror.example.com/cilium/cilium, useDigest: false}
        operator:
          image: {repository: mirror.example.com/cilium/operator, useDigest: false}
          extraArgs: [--leader-election-lease-duration=60s, --leader-election-renew-deadline=45s, --leader-election-retry-period=8s]
        # Envoy cannot be built here.
        envoy: {enabled: false}
        l7Proxy: false
        # The agent would set these for the whole host, and the kernel never takes the first one back.
        extraHostPathMounts:
          - {name: host-bpf, readOnly: true,
             hostPath: /proc/sys/kernel/unprivileged_bpf_disabled, mountPath: /host/proc/sys/kernel/unprivileged_bpf_disabled}
          - {name: host-timers, readOnly: true,
             hostPath: /proc/sys/kernel/timer_migration, mountPath: /host/proc/sys/kernel/timer_migration}
        # As in the chart, without SYS_RESOURCE, which a container may not have.
        securityContext:
          capabilities:
            ciliumAgent: [CHOWN, KILL, NET_ADMIN, NET_RAW, IPC_LOCK, SYS_MODULE, SYS_ADMIN, DAC_OVERRIDE, FOWNER, SETGID, SETUID, SYSLOG]
            cleanCiliumState: [NET_ADMIN, SYS_MODULE, SYS_ADMIN]
  # amd64-microcode is the package that the case updates.
  controlPlane: {packages: {extra: [rclone, e2fsprogs, amd64-microcode]}}
  # A selector does not take loop devices, so each worker gets the example's mount with its own device.
  worker: null
