name: ci
on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    # The tests install packages of Debian 12. As root they make namespaces, loop devices and control groups, and they
    # mount overlays in /tmp, which therefore must be no overlay itself.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --cgroupns=host
      volumes: [/tmp, "/dev:/dev", "/lib/modules:/lib/modules:ro"]
    steps:
      # The tests build earlier releases from the history.
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: mamba-org/setup-micromamba@v2
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none, post-cleanup: none}
      - name: Give the clone to root
        run: chown -R root:root .
      - name: Load the kernel modules of the test clusters
        run: |
          test/tools/install-missing.sh kmod
          modprobe --all br_netfilter overlay vxlan
      - run: .ci/run
