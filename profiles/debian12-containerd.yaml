# Debian 12 with its own containerd and the Kubernetes community's packages.
name: debian12-containerd
description: Debian 12 with containerd 1.6 and packages from pkgs.k8s.io (cloud-init)
osReleases: [debian-12]
format: cloud-init
# Of Debian's cloud image. cloud-init prefers ifupdown where there is one.
networkRenderer: netplan
runtime: containerd
runtimeVersion: "1.6"
# Kubernetes 1.24 is the oldest whose packages pkgs.k8s.io has.
kubernetes: {min: "1.24", max: "1.38", default: v1.35.12}
containerd: {configVersion: 2, newerProfile: debian12-containerd2}
paths:
  scripts: /usr/local/lib/muster
  kubeletEnvironment: /etc/default/kubelet
  ipvsModules: /usr/local/lib/muster/ipvs.modules
  cniBin: /opt/cni/bin
# From base-passwd and systemd.
groups: [adm, audio, backup, cdrom, dialout, dip, disk, floppy, kmem, mail, man, nogroup, operator, plugdev, proxy, shadow, src, staff, sudo, systemd-journal,
  systemd-network, tape, tty, users, utmp, video, www-data]
otherGroups: [_ssh, clock, crontab, fax, input, kvm, netdev, rdma, render, sasl, sgx, ssh, ssl-cert, voice]
time:
  service: systemd-timesyncd.service
  kind: timesyncd
  config: /etc/systemd/timesyncd.conf.d/muster.conf
  package: systemd-timesyncd
  # All that provide time-daemon, and so conflict with each other.
  others:
    chrony: {service: chrony.service, kind: chrony, config: /etc/chrony/chrony.conf}
    ntp: {service: ntpsec.service}
    ntpsec: {service: ntpsec.service}
    openntpd: {service: openntpd.service}
firewall:
  services: [ufw.service, nftables.service, firewalld.service]
  manager: nftables
modules: [overlay, br_netfilter]
# It comes with zfs-dkms of contrib.
lacksModules: [zfs]
sysctl:
  net.bridge.bridge-nf-call-ip6tables: "1"
  net.bridge.bridge-nf-call-iptables: "1"
  net.ipv4.ip_forward: "1"
packages:
  manager: apt
  base: [ca-certificates, conntrack, curl, ebtables, ethtool, gpg, ipset, iptables, ipvsadm, kmod, socat, tzdata]
  # In contrib and non-free, in no release, or only a name that several packages provide.
  lacks: {zfsutils-linux: "", nvidia-driver: "", netcat: netcat-openbsd, exfat-utils: exfatprogs, mysql-server: default-mysql-server,
    linux-generic: linux-image-amd64, docker-compose-v2: docker-compose, etcd: etcd-server,
    intel-microcode: "", amd64-microcode: "", firmware-linux: "", firmware-misc-nonfree: ""}
  runtime: [containerd, runc]
  # Of Docker's and Microsoft's sources. containerd.io has runc in it, and the others depend on their own containerd or runc.
  replacements:
    containerd.io: [containerd, containerd-stable, runc]
    docker-ce: [docker.io, containerd, containerd-stable, runc]
    moby-containerd: [containerd, containerd-stable, runc]
    moby-engine: [docker.io, containerd, containerd-stable, runc]
  # The part behind the dash counts the packaging and starts with the version: 1.34.11-1.1.
  kubernetes: ["kubelet={version}-*", "kubeadm={version}-*", "kubectl={version}-*"]
  hold: [kubelet, kubeadm, kubectl]
  imageSources: [debian, debian-security]
  repositories:
    - name: kubernetes
      baseURL: https://pkgs.k8s.io/core:/stable:/v{minor}/deb/
      suite: /
      # One key signs all of them. Machines also merge its copies at their own and at later minor versions, so this URL need not change.
      gpgKeys: [{url: "https://pkgs.k8s.io/core:/stable:/v1.37/deb/Release.key", fingerprint: DE15B14486CD377B9E876E1A234654DA9A296436}]
bootLoader: update-grub
defaults: {selinux: disabled, firewall: disabled}
files:
  # Since systemd 242 udev gives a new interface a MAC of its own, behind flannel's back.
  - path: /etc/systemd/network/50-muster-flannel.link
    contents: |
      [Match]
      OriginalName=flannel*

      [Link]
      MACAddressPolicy=none
  - path: /etc/systemd/network/05-muster-pods.network
    contents: |
      [Match]
      Name=cni0 flannel* kube-ipvs0 veth*

      [Link]
      Unmanaged=yes
# generic has the kernel with all drivers, and genericcloud does not.
image:
  sources:
    amd64:
      url: https://cloud.debian.org/images/cloud/bookworm/latest/debian-12-generic-amd64.qcow2
      checksums: https://cloud.debian.org/images/cloud/bookworm/latest/SHA512SUMS
      packages: https://cloud.debian.org/images/cloud/bookworm/latest/debian-12-generic-amd64.json
      repositories:
        - {name: debian, baseURL: debian, suite: bookworm, components: [main]}
        - {name: debian-updates, baseURL: debian, suite: bookworm-updates, components: [main]}
        - {name: debian-security, baseURL: debian-security, suite: bookworm-security, components: [main]}
    arm64:
      url: https://cloud.debian.org/images/cloud/bookworm/latest/debian-12-generic-arm64.qcow2
      checksums: https://cloud.debian.org/images/cloud/bookworm/latest/SHA512SUMS
      packages: https://cloud.debian.org/images/cloud/bookworm/latest/debian-12-generic-arm64.json
      repositories:
        - {name: debian, baseURL: debian, suite: bookworm, components: [main]}
        - {name: debian-updates, baseURL: debian, suite: bookworm-updates, components: [main]}
        - {name: debian-security, baseURL: debian-security, suite: bookworm-security, components: [main]}
pxe:
  # A system that lives in memory, for pools and for nodes without a disk. With nocloud in place of nocloud-net, Debian 12's cloud-init
  # does not look at http URLs. i= lets later boots of a system that keeps its state do without the server.
  boot:
    kernel: debian12/vmlinuz
    initrds: [debian12/initrd.img]
    assets: [debian12/filesystem.squashfs]
    source: A live system with cloud-init that you build; docs/boot/bare-metal.md has the command.
    args: [boot=live, "fetch={assets}/debian12/filesystem.squashfs", ip=dhcp, "ds=nocloud-net;i={instance};h={hostname};s={documents}/"]
