#!/usr/bin/env bash
# Fetches the programs of a release of Kubernetes from conda-forge, which spares a quarter of an hour of compiling. They are linked
# dynamically, and run with the C library of Debian 12.
#
#   test/e2e/programs/conda-kubernetes.sh 1.34.3 build/e2e/upgrade/bin
set -euo pipefail

version=${1:?usage: conda-kubernetes.sh VERSION TARGET_FOLDER}
target=${2:?usage: conda-kubernetes.sh VERSION TARGET_FOLDER}
if ! command -v micromamba >/dev/null; then
  echo "conda-kubernetes: micromamba is missing, which fetches Kubernetes $version from conda-forge." \
    "Install it into a folder of PATH, as https://mamba.readthedocs.io says" >&2
  exit 1
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
micromamba create --quiet --yes --prefix "$work/env" --override-channels --channel conda-forge kubernetes-{server,node,client}="$version"
rm -rf "$target.new"
mkdir -p "$target.new"
install -m 0755 "$work"/env/bin/{kubeadm,kubelet,kubectl,kube-apiserver,kube-controller-manager,kube-scheduler,kube-proxy} "$target.new"
rm -rf "$target"
mv "$target.new" "$target"
