#!/usr/bin/env bash
# Installs OpenTofu and the providers of examples/terraform, the latter as a filesystem mirror. OpenTofu and AWS' provider come
# from conda-forge. The others are built from their Go modules, because conda-forge lacks them or has an old version.
#
#   test/tools/terraform.sh build/terraform
set -euo pipefail

target=$(realpath -m "${1:?usage: terraform.sh TARGET_FOLDER}")
tofu=1.11.5 aws=6.46.0
if ! command -v micromamba >/dev/null; then
  echo "terraform: micromamba is missing, which fetches OpenTofu from conda-forge: see https://mamba.readthedocs.io" >&2
  exit 1
fi
new=$target.new
rm -rf "$new"
mkdir -p "$new"
trap 'rm -rf "$new"' EXIT

# place SOURCE VERSION: prints the provider's file in the mirror, and makes its folder.
place() {
  local folder
  folder=$new/providers/registry.opentofu.org/$1/$2/linux_$(go env GOARCH)
  mkdir -p "$folder"
  echo "$folder/terraform-provider-${1#*/}_v$2"
}

# build SOURCE VERSION MODULE: without optimisation, which takes a minute of processor time for each.
build() {
  local sources
  sources=$(go -C "$new" mod download -json "$3@v$2" | jq -er '.Dir // error(.Error)')
  GOWORK=off CGO_ENABLED=0 go -C "$sources" build -gcflags 'github.com/...=-N -l' -ldflags '-s -w' -o "$(place "$1" "$2")" .
}

micromamba create --quiet --yes --prefix "$new/env" --override-channels --channel conda-forge --no-deps \
  opentofu=$tofu terraform-provider-aws=$aws
mv "$new/env/bin/tofu" "$new"
mv "$new"/env/plugins/*/hashicorp/aws/$aws/*/terraform-provider-aws_* "$(place hashicorp/aws $aws)"
rm -rf "$new/env"
build bpg/proxmox 0.111.1 github.com/bpg/terraform-provider-proxmox
build hetznercloud/hcloud 1.68.0 github.com/hetznercloud/terraform-provider-hcloud
build terraform-provider-openstack/openstack 3.4.0 github.com/terraform-provider-openstack/terraform-provider-openstack/v3
rm -rf "$target"
mv "$new" "$target"
