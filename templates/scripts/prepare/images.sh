# shellcheck shell=bash
step "loading images" "the archives of images.preload must be at their paths or be reachable, with the digests of the spec"

done_already() {
  local sum
  for sum in "${IMAGE_SHA256[@]}"; do recorded "images/$sum" || return; done
}

ctr_images() { ctr --address "${CRI_SOCKET#unix://}" -n k8s.io images "$@"; }

list_images() {
  if [[ $RUNTIME == docker ]]; then docker images -q --no-trunc; else ctr_images ls -q; fi
}

# add_digest_names: containerd looks up NAME:TAG@DIGEST as NAME@DIGEST, a name that only a pull adds. An image gets the
# digest of its own manifest, or the one in its name in the archive.
add_digest_names() {
  local list name digest repository
  list=$(ctr_images ls)
  while read -r name _ digest _; do
    if [[ $name != */* ]]; then continue; fi # the heading, or an image ID
    if [[ $name == *@* ]]; then digest=${name#*@}; fi
    repository=${name%@*}
    if [[ ${repository##*/} == *:* ]]; then repository=${repository%:*}; fi
    if [[ $list != *$'\n'"$repository@$digest "* ]]; then ctr_images tag --force "$name" "$repository@$digest"; fi
  done <<<"$list"
}

# baked SUM: checks that the machine's disk image was baked with the archive, and that the runtime has what it had then.
# A mount or another configuration may hide that.
baked() { [[ -s $STATE/baked/$1 ]] && ! grep -vxFf <(list_images) "$STATE/baked/$1" >/dev/null; }

run_step() {
  local i sum archive
  for i in "${!IMAGE_SHA256[@]}"; do
    sum=${IMAGE_SHA256[i]} archive=${IMAGE_PATHS[i]}
    if recorded "images/$sum"; then continue; fi
    if baked "$sum"; then commit "images/$sum" && continue; fi
    if [[ $archive ]]; then
      digest_is "$sum" "$archive" || { echo "$archive is missing, or its SHA-256 is not $sum" && return 1; }
    else
      archive=$STATE/images/$sum.tar
      digest_is "$sum" "$archive" || fetch "${IMAGE_URLS[i]}" "$sum" "$archive"
    fi
    case $RUNTIME in
    # ctr 1 does not decompress. gzip passes other archives through.
    containerd)
      ctr_images import - < <(gzip -dcf <"$archive")
      add_digest_names
      ;;
    docker) docker load -i "$archive" ;;
    *) echo "images of $RUNTIME cannot be loaded" && return 1 ;;
    esac
    rm -f "$STATE/images/$sum.tar"
    sync
    if [[ $BAKES ]]; then
      commit "baked/$sum" "$(list_images)"
    elif [[ $RUNTIME == docker ]]; then
      keep_layers
    fi
    commit "images/$sum"
  done
}
