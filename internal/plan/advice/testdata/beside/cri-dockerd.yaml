extends: debian12-docker
name: cri-dockerd
description: Debian 12 with a Docker of any version
runtimeVersion: null
