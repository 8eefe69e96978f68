# One control plane on a whole machine: Debian12VM_IPVS boots it under QEMU, with Debian's own kernel, from its disk and seed.iso. What stands below
# "slow" is for an emulated processor, which takes ten times as long as a machine's own; on machines leave it out.
apiVersion: muster/v1
kind: Cluster
metadata: {name: e2e}
spec:
  profile: debian12-containerd
  kubernetes:
    version: v1.34.3
    networking: {podSubnet: 10.244.0.0/16, serviceSubnet: 10.96.0.0/12}
    proxy: {mode: ipvs}
    # slow: nobody competes for these leases, and who cannot renew one in ten seconds gives up.
    controllerManager: {extraArgs: {leader-elect: "false"}}
    scheduler: {extraArgs: {leader-elect: "false"}}
    # slow: kubeadm's own limits are four minutes for all of the control plane, and two for a program that does not answer the kubelet.
    patches:
      InitConfiguration:
        timeouts: {controlPlaneComponentHealthCheck: 30m, kubeletHealthCheck: 15m, kubernetesAPICall: 10m, tlsBootstrap: 30m}
        patches: {directory: /etc/kubeadm}
      # slow: a signature by RSA costs thirty of these.
      ClusterConfiguration: {encryptionAlgorithm: ECDSA-P256}
  files:
    - path: /etc/kubeadm/kube-apiserver.yaml
      contents: "spec: {containers: [{name: kube-apiserver, livenessProbe: {failureThreshold: 90}}]}\n"
    - path: /etc/kubeadm/etcd.yaml
      contents: "spec: {containers: [{name: etcd, livenessProbe: {failureThreshold: 90}}]}\n"
    # slow: each look at the cluster costs seconds.
    - path: /etc/systemd/system/muster-verify.service.d/slow.conf
      contents: "[Service]\nEnvironment=MUSTER_POLL=10\n"
  # The name that udev gives the network card, by its place on QEMU's bus.
  network: {interface: enp0s3, prefixLength: 24, gateway: 10.77.0.1, nameservers: [10.77.0.1]}
  system: {ntp: {servers: [10.77.0.1]}}
  # The disk holds Kubernetes and the container images already.
  packages: {preinstalled: true}
  # Whoever looks at the machine. The harness puts a key of its own here.
  users:
    - name: reader
      sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA reader]
      sudo: "ALL=(ALL) NOPASSWD:ALL"
  nodes:
    # No taint: the pod of nginx finds a place here.
    - {name: machine, role: control-plane, address: 10.77.0.140, taints: []}
