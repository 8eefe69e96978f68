# Enterprise Linux 10 (Rocky, Alma, CentOS Stream and RHEL) with containerd.io from Docker's source and the Kubernetes community's packages.
extends: el9-containerd
name: el10-containerd
aliases: [rocky10-containerd, alma10-containerd, centos10-containerd, rhel10-containerd]
description: Enterprise Linux 10 (Rocky, Alma, CentOS Stream, RHEL) with containerd.io and packages from pkgs.k8s.io (cloud-init)
# There are no ifcfg files any more.
networkRenderer: network-manager
# The images of RHEL and CentOS Stream no longer start with net.ifnames=0. Those of Alma do.
networkCard: null
packages:
  # Cloud images lack br_netfilter and modules of iptables, which are in this package.
  kernelModules: kernel-modules-extra
  repositories:
    - name: docker-ce
      baseURL: https://download.docker.com/linux/centos/10/$basearch/stable/
      gpgKeys: [{url: "https://download.docker.com/linux/centos/gpg", fingerprint: 060A61C51B558A7F742B77AAC52FEB6B621E9F35}]
