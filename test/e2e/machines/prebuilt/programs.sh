#!/usr/bin/env bash
# Fetches the programs of a cluster without compiling one: Kubernetes and CoreDNS from conda-forge, and etcd and the CNI
# plugins from Debian 13. All of them run with the C library of Debian 12.
#
#   test/e2e/machines/prebuilt/programs.sh 1.34.3 build/e2e/prebuilt/bin
set -euo pipefail

usage='usage: programs.sh KUBERNETES_VERSION TARGET_FOLDER'
version=${1:?$usage}
target=${2:?$usage}
here=$(dirname "$0")

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
"$here/../../programs/conda-kubernetes.sh" "$version" "$work/bin"
micromamba create --quiet --yes --prefix "$work/coredns" --override-channels --channel conda-forge coredns=1.8.4
install -m 0755 "$work/coredns/bin/coredns" "$work/bin"

"$here/../../../tools/apt-suite.sh" trixie "$work/apt"
(cd "$work" && APT_CONFIG=$work/apt/apt.conf apt-get -qq download etcd-server containernetworking-plugins)
for package in "$work"/*.deb; do
  dpkg-deb --extract "$package" "$work/debian"
done
install -m 0755 "$work/debian/usr/bin/etcd" "$work/bin"
install -D -m 0755 -t "$work/bin/cni" "$work"/debian/usr/lib/cni/{bridge,loopback,host-local,portmap}

rm -rf "$target"
mv "$work/bin" "$target"
