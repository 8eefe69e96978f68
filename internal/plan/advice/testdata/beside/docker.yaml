extends: debian12-containerd
name: docker
description: Debian 12 with Docker and without cri-dockerd
runtime: docker
runtimeVersion: null
containerd: null
packages: {runtime: [docker.io]}
