# A configuration for machines with a fast network, large disks and reserved processors.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: ubuntu2404-containerd
  users: [{name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]}]
  kubernetes:
    version: v1.37.3
    kubelet:
      config:
        apiVersion: kubelet.config.k8s.io/v1beta1
        kind: KubeletConfiguration
        authentication: {anonymous: {enabled: false}, webhook: {cacheTTL: 0s, enabled: true}, x509: {clientCAFile: /etc/kubernetes/pki/ca.crt}}
        authorization: {mode: Webhook, webhook: {cacheAuthorizedTTL: 0s, cacheUnauthorizedTTL: 0s}}
        cgroupDriver: systemd
        clusterDNS: [10.96.0.10]
        clusterDomain: cluster.local
        containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
        cpuManagerPolicy: static
        cpuManagerPolicyOptions: {full-pcpus-only: "true"}
        reservedSystemCPUs: "0,1"
        topologyManagerPolicy: best-effort
        imageGCHighThresholdPercent: 55
        imageGCLowThresholdPercent: 50
        allowedUnsafeSysctls: ["net.core.somaxconn"]
        featureGates: {DynamicResourceAllocation: true}
        memorySwap: {swapBehavior: LimitedSwap}
        failSwapOn: false
        shutdownGracePeriod: 30s
        shutdownGracePeriodCriticalPods: 10s
        kubeAPIQPS: 50
        kubeAPIBurst: 100
        registryPullQPS: 0
        serializeImagePulls: false
        maxParallelImagePulls: 10
        rotateCertificates: true
        serverTLSBootstrap: true
        tlsMinVersion: VersionTLS12
        containerLogMaxSize: 50Mi
        evictionHard: {memory.available: 5%, nodefs.available: 10%, imagefs.available: 15%, nodefs.inodesFree: 5%, pid.available: 10%}
        maxPods: 250
  nodes:
    - {name: k8s-master, role: control-plane, address: 192.168.31.130}
    - {name: k8s-node1, role: worker, address: 192.168.31.131}
