#!/usr/bin/env bash
# Writes the images of the conformance tests as one docker archive. Their names, tags and data files come from Kubernetes'
# source, where test/images has the Dockerfiles of the official ones. pause and etcd are the cluster's own.
#
#   test/e2e/machines/conformance/images.sh KUBERNETES_SOURCE build/e2e/conformance/{bin,bases,images.tar}
set -euo pipefail
umask 022

usage='usage: images.sh KUBERNETES_SOURCE PROGRAMS BASES ARCHIVE'
source=${1:?$usage}
programs=${2:?$usage}
bases=${3:?$usage}
target=${4:?$usage}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
layers=$work/layers
archive=$work/archive
mkdir -p "$archive" "$layers"/{agnhost/uploads,kitten/etc,nautilus}

install -m 755 "$programs/agnhost" "$layers/agnhost"
install -m 644 "$source"/test/images/agnhost/porter/localhost.{crt,key} "$layers/agnhost"
ln -s agnhost "$layers/agnhost/agnhost-2"
install -m 644 "$source"/test/images/nautilus/html/* "$layers/nautilus"
install -m 644 "$source"/test/images/kitten/html/* "$layers/kitten"
# The test of image volumes recognises this file by the name of the official image's system.
echo 'NAME="Debian in the place of Alpine Linux"' >"$layers/kitten/etc/os-release"
install -D -m 644 "$(dirname "$0")/../prebuilt/nginx.conf" "$layers/nginx/etc/nginx/nginx.conf"
install -D -m 755 "$programs/ash" "$layers/ash/bin/sh"
install -D -m 6755 "$programs/nonewprivs" "$layers/nonewprivs/usr/local/bin/nnp"
install -D -m 755 "$programs/sample-apiserver" "$layers/apiserver/sample-apiserver"

declare -A digests
for folder in "$bases"/{debian,busybox} "$layers"/*; do
  name=${folder##*/}
  tar --create --owner=0 --group=0 --file "$archive/$name" --directory "$folder" .
  digests[$name]=sha256:$(sha256sum "$archive/$name" | cut -d' ' -f1)
done

# image ID CONFIG LAYER...: ID is the image's constant in the suite. As a label it gives each tag its own digest.
image() {
  local id=$1 config=$2 list=$source/test/utils/image/manifest.go reference layer ids=()
  shift 2
  reference=$(sed -n 's/.*configs\['"$id"'\] = Config{list.PromoterE2eRegistry, "\(.*\)", "\(.*\)"}/\1:\2/p' "$list")
  if [ -z "$reference" ]; then
    echo "images: $list has no image $id: look up its new name there" >&2
    exit 1
  fi
  for layer; do ids+=("${digests[$layer]}"); done
  jq -n --arg id "$id" --argjson config "$config" '{
    architecture: "amd64", os: "linux", rootfs: {type: "layers", diff_ids: $ARGS.positional},
    config: ($config + {Labels: {$id}, Env: ["PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"]})
  }' --args "${ids[@]}" >"$archive/$id.json"
  jq -n --arg id "$id" --arg tag "registry.k8s.io/e2e-test-images/$reference" \
    '{Config: "\($id).json", RepoTags: [$tag], Layers: $ARGS.positional}' --args "$@" >>"$work/entries"
}
image Agnhost '{"Entrypoint": ["/agnhost"], "Cmd": ["pause"]}' debian agnhost
image AgnhostPrev '{"Entrypoint": ["/agnhost"], "Cmd": ["pause"]}' debian agnhost
image Kitten '{"Entrypoint": ["/agnhost"], "Cmd": ["test-webserver"]}' debian agnhost kitten
image Nautilus '{"Entrypoint": ["/agnhost"], "Cmd": ["test-webserver"]}' debian agnhost nautilus
image GlibcDnsTesting '{"Cmd": ["bash"]}' debian
image Nginx '{"Cmd": ["nginx"]}' debian nginx
image NginxNew '{"Cmd": ["nginx"]}' debian nginx
image BusyBox '{"Cmd": ["sh"]}' busybox ash
image Nonewprivs '{"Cmd": ["nnp"]}' busybox nonewprivs
image APIServer '{"Entrypoint": ["/sample-apiserver"]}' busybox apiserver

jq --slurp . "$work/entries" >"$archive/manifest.json"
(cd "$archive" && tar --create -- *) >"$target.new"
mv "$target.new" "$target"
