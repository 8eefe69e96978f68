extends: debian12-containerd
name: own
description: Debian 12 whose containerd reads another file
runtime: {name: containerd, config: /etc/containerd/muster.toml, socket: /run/k8s/containerd.sock}
