# A configuration from a guide, with hardening and reserved resources.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: ubuntu2404-containerd
  users: [{name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]}]
  kubernetes:
    version: v1.35.8
    kubelet:
      config:
        apiVersion: kubelet.config.k8s.io/v1beta1
        kind: KubeletConfiguration
        clusterDNS:
        - 10.96.0.10
        clusterDomain: cluster.local
        staticPodPath: /etc/kubernetes/manifests
        containerRuntimeEndpoint: unix:///var/run/containerd/containerd.sock
        maxPods: 200
        podPidsLimit: 4096
        enforceNodeAllocatable:
        - pods
        systemReserved: {cpu: 100m, memory: 100Mi, ephemeral-storage: 1Gi}
        kubeReserved: {cpu: 100m, memory: 100Mi, ephemeral-storage: 1Gi}
        evictionHard: {memory.available: "100Mi", nodefs.available: "10%", nodefs.inodesFree: "5%", imagefs.available: "15%"}
        evictionSoft: {memory.available: "300Mi", nodefs.available: "15%"}
        evictionSoftGracePeriod: {memory.available: "1m30s", nodefs.available: "1m30s"}
        imageMinimumGCAge: 2m
        logging: {format: json, verbosity: 2}
        failSwapOn: false
        featureGates: {RotateKubeletServerCertificate: true}
        serverTLSBootstrap: true
        protectKernelDefaults: true
        readOnlyPort: 0
        eventRecordQPS: 0
        tlsCipherSuites: [TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256]
  nodes:
    - {name: k8s-master, role: control-plane, address: 192.168.31.130}
    - {name: k8s-node1, role: worker, address: 192.168.31.131}
