#!/usr/bin/env bash
# Builds the programs of Kubernetes 1.17.4 into TARGET_FOLDER/bin. The module k8s.io/kubernetes lacks the OpenAPI
# definitions that kube-apiserver needs, which Kubernetes generates for each build, and the go command refuses an
# overlay in its module cache. So a copy of the module gets them, in the target folder, next to go.mod and go.sum from
# here.
#
#   test/e2e/programs/kubernetes-v1.17.4/build.sh build/e2e/kubernetes-v1.17.4 LDFLAGS
set -euo pipefail

target=${1:?usage: build.sh TARGET_FOLDER LDFLAGS}
ldflags=${2:?usage: build.sh TARGET_FOLDER LDFLAGS}
here=$(cd "$(dirname "$0")" && pwd)
generator=k8s.io/kube-openapi/cmd/openapi-gen@v0.0.0-20250910181357-589584f1c912
definitions=pkg/generated/openapi
export GOWORK=off GOFLAGS=-mod=mod

# folders MODULE@VERSION...: where they are in the module cache.
folders() { go mod download -json "$@" | jq -r .Dir; }

mkdir -p "$target"
cd "$(realpath "$target")" # Go's cache of compiled packages knows them by this path
rm -rf kubernetes openapi
cp "$here"/go.{mod,sum} .
cp -r "$(folders k8s.io/kubernetes@v1.17.4)" kubernetes
chmod -R u+w kubernetes

# The packages whose types the API serves, as their own comments say.
mapfile -t staging < <(sed -n 's/^replace .* => \(k8s\.io\/.*\) \(v0\.17\.4\)$/\1@\2/p' go.mod)
mapfile -t packages < <(
  folders "${staging[@]}" | while read -r folder; do
    grep -rl --include='*.go' '^// +k8s:openapi-gen=true' "$folder" || [ $? -eq 1 ]
  done | sed -e "s|^$(go env GOMODCACHE)/||; s|@v0\.17\.4||; s|/[^/]*$||" | grep -v -e sample -e code-generator -e _examples | sort -u)
go run "$generator" --output-dir openapi --output-pkg "k8s.io/kubernetes/$definitions" --output-file zz_generated.openapi.go \
  --go-header-file /dev/null --report-filename /dev/null "${packages[@]}"
# 1.17 takes the types of the specification from their first home.
sed 's|k8s.io/kube-openapi/pkg/validation/spec|github.com/go-openapi/spec|' openapi/zz_generated.openapi.go \
  >"kubernetes/$definitions/zz_generated.openapi.go"
rm -r openapi

programs=(kubeadm kubelet kubectl kube-apiserver kube-controller-manager kube-scheduler kube-proxy)
mkdir -p bin
GOFLAGS='' CGO_ENABLED=0 go build -mod=readonly -buildvcs=false -ldflags "$ldflags" -o bin/ "${programs[@]/#/k8s.io/kubernetes/cmd/}"
