#!/usr/bin/env bash
# Copies the CRDs of GitRepository and Kustomization out of the Go modules of Flux's controllers.
#
#   test/e2e/machines/production/flux-crds.sh TARGET_DIRECTORY
set -euo pipefail

target=${1:?usage: flux-crds.sh TARGET_DIRECTORY}

# copy_crd MODULE FILE
copy_crd() {
  local module
  module=$(GOWORK=off GOFLAGS='' go -C / mod download -json "github.com/fluxcd/$1" | jq -er .Dir)
  install -D -m 644 -t "$target" "$module/config/crd/bases/$2"
}
copy_crd source-controller@v1.8.5 source.toolkit.fluxcd.io_gitrepositories.yaml
copy_crd kustomize-controller@v1.7.3 kustomize.toolkit.fluxcd.io_kustomizations.yaml
