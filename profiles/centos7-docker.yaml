# CentOS 7 with Docker: the tutorial's machines. CentOS 7 ended in June 2024, so its own packages come from a vault.
name: centos7-docker
description: CentOS 7 with Docker 19.03 and packages from mirrors (cloud-init)
osReleases: [rhel-7, ol-7]
format: cloud-init
networkRenderer: sysconfig
networkCard: eth0
runtime: docker
runtimeVersion: "19.03"
# 1.17 is the first version that lets pods outside kube-system be critical for their node, as flannel's are; 1.23 is the last with dockershim.
kubernetes: {min: "1.17", max: "1.23", default: v1.17.4}
paths:
  scripts: /usr/local/lib/muster
  kubeletEnvironment: /etc/sysconfig/kubelet
  # CentOS 7's rhel-loadmodules runs what lies in this folder; muster-modules.service runs it as well, before the kubelet.
  ipvsModules: /etc/sysconfig/modules/ipvs.modules
  cniBin: /opt/cni/bin
# From setup and systemd.
groups: [adm, audio, cdrom, dialout, disk, floppy, kmem, lock, lp, mail, man, mem, nobody, systemd-journal, systemd-network, tape, tty, users, utmp, video, wheel]
otherGroups: [cgred, input, postdrop, ssh_keys, sys, utempter]
time: {service: chronyd.service, kind: chrony, config: /etc/chrony.conf}
firewall:
  services: [firewalld.service, iptables.service, ip6tables.service]
  manager: firewalld
modules: [overlay, br_netfilter]
# Its kernel is 3.10; wireguard came with 5.6.
lacksModules: [wireguard, zfs, drbd, nvme_tcp]
lacksBPF: true
# It has util-linux 2.23.
lacksGPT: true
# It has keepalived 1.3.5.
lacksVRRP3: true
sysctl:
  net.bridge.bridge-nf-call-ip6tables: "1"
  net.bridge.bridge-nf-call-iptables: "1"
  net.ipv4.ip_forward: "1"
  # CentOS 7 lets a container unmount what the host still holds unless this is set.
  fs.may_detach_mounts: "1"
packages:
  manager: yum
  base: [chrony, conntrack-tools, curl, ebtables, ethtool, ipset, ipvsadm, socat, gnupg2]
  runtime: [docker-ce-19.03.15-3.el7, docker-ce-cli-19.03.15-3.el7, containerd.io]
  kubernetes: ["kubelet-{version}-0", "kubeadm-{version}-0", "kubectl-{version}-0"]
  # Those of aarch64 lie elsewhere (centos-vault/altarch) and are signed with another key.
  architectures: [amd64]
  imageSources: [base, extras]
  repositories:
    - name: base
      file: CentOS-Base
      baseURL: https://mirrors.aliyun.com/centos-vault/7.9.2009/os/$basearch/
      gpgKeys: [{url: "file:///etc/pki/rpm-gpg/RPM-GPG-KEY-CentOS-7", fingerprint: 6341AB2753D78A78A7C27BB124C6A8A7F4A80EB5}]
    - name: updates
      file: CentOS-Base
      baseURL: https://mirrors.aliyun.com/centos-vault/7.9.2009/updates/$basearch/
      gpgKeys: [{url: "file:///etc/pki/rpm-gpg/RPM-GPG-KEY-CentOS-7", fingerprint: 6341AB2753D78A78A7C27BB124C6A8A7F4A80EB5}]
    # container-selinux, which Docker asks for, is in extras.
    - name: extras
      file: CentOS-Base
      baseURL: https://mirrors.aliyun.com/centos-vault/7.9.2009/extras/$basearch/
      gpgKeys: [{url: "file:///etc/pki/rpm-gpg/RPM-GPG-KEY-CentOS-7", fingerprint: 6341AB2753D78A78A7C27BB124C6A8A7F4A80EB5}]
    - name: docker-ce
      baseURL: https://mirrors.aliyun.com/docker-ce/linux/centos/7/$basearch/stable/
      exclude: [docker-ce, docker-ce-cli]
      gpgKeys: [{url: "https://mirrors.aliyun.com/docker-ce/linux/centos/gpg", fingerprint: 060A61C51B558A7F742B77AAC52FEB6B621E9F35}]
    - name: kubernetes
      baseURL: https://mirrors.aliyun.com/kubernetes/yum/repos/kubernetes-el7-$basearch/
      exclude: [kubelet, kubeadm, kubectl]
      gpgKeys:
        - {url: "https://mirrors.aliyun.com/kubernetes/yum/doc/yum-key.gpg", fingerprint: 7F92E05B31093BEF5A3C2D38FEEA9169307EA071}
        - {url: "https://mirrors.aliyun.com/kubernetes/yum/doc/rpm-package-key.gpg", fingerprint: 3749E1BA95A86CE054546ED2F09C394C3E1BA8D5}
# CentOS 7's curl is built on NSS, which offers no ECDSA cipher by itself and no TLS 1.3.
curlArgs: [--tlsv1.2, --ciphers, ecdhe_ecdsa_aes_128_gcm_sha_256]
bootLoader: grubby
defaults: {selinux: disabled, firewall: disabled}
files:
  # NetworkManager would take the interfaces of the pod network for its own.
  - path: /etc/NetworkManager/conf.d/muster.conf
    contents: |
      [keyfile]
      unmanaged-devices=interface-name:kube-ipvs0;interface-name:cni0;interface-name:flannel*;interface-name:veth*
image:
  sources:
    amd64:
      url: https://cloud.centos.org/centos/7/images/CentOS-7-x86_64-GenericCloud-2009.qcow2
      checksums: https://cloud.centos.org/centos/7/images/sha256sum.txt
pxe:
  # A system that lives in memory, for pools and for nodes without a disk.
  boot:
    kernel: centos7/vmlinuz
    initrds: [centos7/initrd.img]
    assets: [centos7/squashfs.img]
    source: A live image with cloud-init that you build with livemedia-creator, and its kernel and initrd (dracut with the module livenet).
    args: ["root=live:{assets}/centos7/squashfs.img", rd.live.image, rd.neednet=1, ip=dhcp, "ds=nocloud-net;i={instance};h={hostname};s={documents}/"]
