# One control plane of the tutorial's profile on a whole machine: CentOS7VM_IPVS boots it under QEMU, with a kernel that has ipvs. It installs its
# packages with yum, runs Docker, and becomes a cluster of Kubernetes 1.17.5. What is marked "slow" is for an emulated processor; on machines leave it out.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: centos7-docker
  kubernetes:
    version: v1.17.5
    imageRepository: registry.aliyuncs.com/google_containers
    networking: {podSubnet: 10.244.0.0/16, serviceSubnet: 10.96.0.0/12}
    proxy: {mode: ipvs}
    # slow: nobody competes for these leases, and who cannot renew one in ten seconds gives up.
    controllerManager: {extraArgs: {leader-elect: "false"}}
    scheduler: {extraArgs: {leader-elect: "false"}}
    patches:
      # slow: kubeadm gives the control plane four minutes.
      ClusterConfiguration: {apiServer: {timeoutForControlPlane: 30m}}
      # slow: with this gate the kubelet ends when it has had no API server for two minutes.
      KubeletConfiguration: {featureGates: {CSIMigration: false}}
  cni: {flannel: {version: v0.20.0}}
  files:
    # slow: each look at the cluster costs seconds.
    - path: /etc/systemd/system/muster-verify.service.d/slow.conf
      contents: "[Service]\nEnvironment=MUSTER_POLL=10\n"
  # The name that udev gives the network card, by its place on QEMU's bus.
  network: {interface: enp0s3, prefixLength: 24, gateway: 10.77.0.1, nameservers: [10.77.0.1]}
  system: {ntp: {servers: [10.77.0.1]}}
  # The harness serves these package sources and puts the fingerprints of their keys here.
  packages:
    source: repositories
    repositories:
      - name: base
        baseURL: http://10.77.0.1:8080/base/
        gpgKeys: [{url: "http://10.77.0.1:8080/base/KEY", fingerprint: "0000000000000000000000000000000000000000"}]
      - name: docker-ce
        baseURL: http://10.77.0.1:8080/docker-ce/
        gpgKeys: [{url: "http://10.77.0.1:8080/docker-ce/KEY", fingerprint: "0000000000000000000000000000000000000000"}]
      - name: kubernetes
        baseURL: http://10.77.0.1:8080/kubernetes/
        gpgKeys: [{url: "http://10.77.0.1:8080/kubernetes/KEY", fingerprint: "0000000000000000000000000000000000000000"}]
  # No registry can be reached: the disk holds these archives, and the harness puts their digests here.
  images:
    preload:
      - {path: /opt/images/node.tar, sha256: "0000000000000000000000000000000000000000000000000000000000000000"}
      - {path: /opt/images/control-plane.tar, sha256: "0000000000000000000000000000000000000000000000000000000000000000"}
  # Whoever looks at the machine. The harness puts a key of its own here.
  users:
    - name: reader
      sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA reader]
      sudo: "ALL=(ALL) NOPASSWD:ALL"
  nodes:
    # No taint: the pod of nginx finds a place here.
    - {name: machine, role: control-plane, address: 10.77.0.140, taints: []}
