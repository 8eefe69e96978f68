# The tutorial's machines under debian12-docker: cri-dockerd is told the pause image of the registry that the spec names.
# The last machine's image holds the programs already.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-docker
  kubernetes:
    version: v1.37.3
    imageRepository: registry.aliyuncs.com/google_containers
    networking: {podSubnet: 10.244.0.0/16, serviceSubnet: 10.96.0.0/12}
    proxy: {mode: nftables}
  docker: {registryMirrors: ["http://hub-mirror.c.163.com"]}
  cni: {flannel: {version: v0.28.4}}
  network: {interface: eth0, netmask: 255.255.255.0, gateway: 192.168.31.2, nameservers: [223.5.5.5]}
  nodes:
    - {name: k8s-master, role: control-plane, address: 192.168.31.130, aliases: [master]}
    - {name: k8s-node1,  role: worker,        address: 192.168.31.128, aliases: [node1]}
    - {name: k8s-node2,  role: worker,        address: 192.168.31.129, aliases: [node2], packages: {preinstalled: true}, system: {firewall: ports}}
