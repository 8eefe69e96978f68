extends: ubuntu2404-containerd
name: containerd2
description: Ubuntu 24.04 with version 3 of containerd's file
containerd: {configVersion: 3}
