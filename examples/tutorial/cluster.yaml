# The tutorial's three machines: CentOS 7, Docker, Kubernetes 1.17.4, ipvs and flannel, from mirrors in China. Its versions are retired: begin with gen init.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: centos7-docker
  platform: libvirt # any hypervisor with seed.iso. For machines that are already installed, as in the tutorial, see docs/boot/installed.md
  kubernetes:
    version: v1.17.4
    imageRepository: registry.aliyuncs.com/google_containers
    networking: {podSubnet: 10.244.0.0/16, serviceSubnet: 10.96.0.0/12}
    proxy: {mode: ipvs}
  system: {firewall: disabled}
  docker: {registryMirrors: ["http://hub-mirror.c.163.com"]}
  cni: {flannel: {version: v0.20.0}}
  # CentOS 7's cloud images have eth0; the tutorial's own machines had ens33, and a netmask of 225.225.225.0, which is none.
  network: {interface: eth0, netmask: 255.255.255.0, gateway: 192.168.31.2, nameservers: [223.5.5.5]}
  check:
    nginx: {image: "nginx:1.14-alpine"}
    accept: ["spec.users[admin].sshAuthorizedKeys"] # the key below is an example: remove this line when you replace it
  nodes:
    - {name: k8s-master, role: control-plane, address: 192.168.31.130, aliases: [master]}
    - {name: k8s-node1,  role: worker,        address: 192.168.31.128, aliases: [node1]}
    - {name: k8s-node2,  role: worker,        address: 192.168.31.129, aliases: [node2]}
  # Cloud images have no password: put your own public key here.
  users:
    - name: admin
      sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]
      sudo: "ALL=(ALL) NOPASSWD:ALL"
      kubeconfig: true
