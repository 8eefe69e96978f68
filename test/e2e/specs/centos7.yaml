# The tutorial's cluster, examples/tutorial/cluster.yaml, on machines that are systemd-nspawn containers without a way out: CentOS7_Tutorial boots it.
# Only the lines marked "ours" differ.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: centos7-docker
  platform: libvirt
  kubernetes:
    version: v1.17.5
    imageRepository: registry.aliyuncs.com/google_containers
    networking: {podSubnet: 10.244.0.0/16, serviceSubnet: 10.96.0.0/12}
    proxy: {mode: ipvs} # where the kernel has no ipvs, kube-proxy 1.17 takes iptables by itself
    patches:
      # Ours: connection tracking is the host kernel's, and its limits are not a container's to set.
      KubeProxyConfiguration: {conntrack: {maxPerCore: 0, min: 0}}
      # Ours: the disk is the host's, which may be nearly full.
      KubeletConfiguration: {evictionHard: {nodefs.available: 100Mi, imagefs.available: 100Mi}, imageGCHighThresholdPercent: 100}
  system: {firewall: disabled}
  docker: {registryMirrors: ["http://hub-mirror.c.163.com"]}
  cni: {flannel: {version: v0.20.0}}
  # Ours: the addresses, and the interface of a container.
  network: {interface: host0, netmask: 255.255.255.0, gateway: 10.77.0.1, nameservers: [10.77.0.1]}
  check:
    nginx: {image: "nginx:1.14-alpine"}
    accept: ["spec.users[admin].sshAuthorizedKeys"] # the key below is an example: remove this line when you replace it
  # Ours: package sources that a web server of the test serves. Their keys are made with them, and the harness puts the fingerprints here.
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
  # Ours: no registry can be reached. The image of the machines holds these archives, and the harness puts their digests here.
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
  users:
    - name: admin
      sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]
      sudo: "ALL=(ALL) NOPASSWD:ALL"
      kubeconfig: true
