extends: debian12-containerd
name: containerd2-own
description: Debian 12 with containerd 2 of another package source
containerd: {configVersion: 3}
packages: {runtime: [containerd.io]}
