#!/usr/bin/env bash
# Installs Packer from conda-forge, and its QEMU plugin from the Go module. PACKER_PLUGIN_PATH has to name TARGET_FOLDER/plugins.
#
#   test/tools/packer.sh build/e2e/cloud/packer
set -euo pipefail

target=$(realpath -m "${1:?usage: packer.sh TARGET_FOLDER}")
packer=1.15.1 plugin=1.0.9 # the oldest plugin that examples/packer allows
module=github.com/hashicorp/packer-plugin-qemu
if ! command -v micromamba >/dev/null; then
  echo "packer: micromamba is missing, which fetches Packer from conda-forge: see https://mamba.readthedocs.io" >&2
  exit 1
fi
new=$target.new
rm -rf "$new"
mkdir -p "$new"
trap 'rm -rf "$new"' EXIT

micromamba create --quiet --yes --prefix "$new/env" --override-channels --channel conda-forge --no-deps packer=$packer
mv "$new/env/bin/packer" "$new"
sources=$(go -C "$new" mod download -json $module@v$plugin | jq -er '.Dir // error(.Error)')
GOWORK=off CGO_ENABLED=0 go -C "$sources" build -o "$new/env/plugin" \
  -ldflags "-s -w -X $module/version.Version=$plugin -X $module/version.VersionPrerelease=" .
CHECKPOINT_DISABLE=1 PACKER_PLUGIN_PATH=$new/plugins "$new/packer" plugins install --path "$new/env/plugin" github.com/hashicorp/qemu
rm -rf "$new/env" "$target"
mv "$new" "$target"
