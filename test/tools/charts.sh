#!/usr/bin/env bash
# charts.sh FOLDER: fetches Helm 3 and 4 from conda-forge, and Debian's docker-registry. That is only unpacked, because
# its package would start a service.
set -euo pipefail

mkdir -p "$1"
cd "$1"
for major in 3 4; do
  micromamba create --quiet --yes --prefix "$PWD/helm$major" --override-channels --channel conda-forge "kubernetes-helm=$major"
done
apt-get -qq download docker-registry
dpkg --extract docker-registry_*.deb .
rm docker-registry_*.deb
