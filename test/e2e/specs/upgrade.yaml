# A cluster with settings of its own, on machines that are systemd-nspawn containers: Debian12_Upgrade boots it, and takes it to the next
# minor version. tutorial.yaml beside it says what the settings for containers are for. A server of the test answers for all sites.
apiVersion: muster/v1
kind: Cluster
metadata: {name: e2e}
spec:
  profile: debian12-containerd
  kubernetes:
    version: v1.34.3
    renewCertificates: true
    certificatesDir: /etc/kubernetes/certs
    apiServer:
      bindPort: 8443
      extraArgs: {audit-policy-file: /etc/kubernetes-audit/policy.yaml, audit-log-path: /var/log/kubernetes/audit.log}
    etcd: {extraArgs: {heartbeat-interval: "300", election-timeout: "3000"}}
    proxy: {mode: iptables}
    kubelet: {maxPods: 200}
    ignorePreflightErrors: [SystemVerification]
    patches:
      ClusterConfiguration: {encryptionAlgorithm: ECDSA-P256, certificateValidityPeriod: 4800h0m0s}
      KubeletConfiguration: {oomScoreAdj: 0, failSwapOn: false}
      KubeProxyConfiguration: {oomScoreAdj: 0, conntrack: {maxPerCore: 0, min: 0}, iptables: {syncPeriod: 47s}}
      InitConfiguration: {timeouts: {controlPlaneComponentHealthCheck: 15m, kubeletHealthCheck: 10m, kubernetesAPICall: 5m, tlsBootstrap: 15m}}
      JoinConfiguration: {timeouts: {controlPlaneComponentHealthCheck: 15m, kubeletHealthCheck: 10m, kubernetesAPICall: 5m, tlsBootstrap: 15m}}
  containerd:
    config: {plugins: {io.containerd.grpc.v1.cri: {restrict_oom_score_adj: true}}}
  network: {interface: host0, prefixLength: 24, gateway: 10.77.0.1, nameservers: [10.77.0.1]}
  # The harness puts the fingerprint of its own key here, and an SSH key below.
  packages:
    source: repositories
    repositories:
      - name: kubernetes
        baseURL: https://pkgs.k8s.io/core:/stable:/v1.34/deb/
        suite: /
        gpgKeys: [{url: "https://pkgs.k8s.io/core:/stable:/v1.34/deb/Release.key", fingerprint: DE15B14486CD377B9E876E1A234654DA9A296436}]
  users:
    - name: admin
      sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA reader]
      sudo: "ALL=(ALL) NOPASSWD:ALL"
      kubeconfig: true
  controlPlane:
    files:
      - path: /etc/kubernetes-audit/policy.yaml
        mode: "0600"
        contents: |
          apiVersion: audit.k8s.io/v1
          kind: Policy
          rules: [{level: Metadata, resources: [{group: "", resources: [configmaps]}], namespaces: [default]}]
  nodes:
    - {name: cp1, role: control-plane, address: 10.77.0.11, kubernetes: {kubelet: {config: {containerLogMaxFiles: 11}}}}
    - {name: cp2, role: control-plane, address: 10.77.0.12, kubernetes: {kubelet: {config: {containerLogMaxFiles: 12}}}}
    - {name: cp3, role: control-plane, address: 10.77.0.13}
    - {name: w1, role: worker, address: 10.77.0.21, labels: {disk: fast}, kubernetes: {kubelet: {config: {containerLogMaxFiles: 21}}}}
