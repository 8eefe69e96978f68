# Ubuntu 22.04 LTS (jammy) with containerd of jammy-updates and the Kubernetes community's packages.
extends: ubuntu2404-containerd
name: ubuntu2204-containerd
description: Ubuntu 22.04 with containerd 2.2 and packages from pkgs.k8s.io (cloud-init)
osReleases: [ubuntu-22.04]
time:
  others:
    ntp: {service: ntp.service}
packages:
  # tzdata has the old names of time zones as well.
  base: [ca-certificates, conntrack, curl, ebtables, ethtool, gpg, ipset, iptables, ipvsadm, kmod, socat, tzdata]
image:
  sources:
    amd64:
      url: https://cloud-images.ubuntu.com/releases/jammy/release/ubuntu-22.04-server-cloudimg-amd64.img
      checksums: https://cloud-images.ubuntu.com/releases/jammy/release/SHA256SUMS
    arm64:
      url: https://cloud-images.ubuntu.com/releases/jammy/release/ubuntu-22.04-server-cloudimg-arm64.img
      checksums: https://cloud-images.ubuntu.com/releases/jammy/release/SHA256SUMS
