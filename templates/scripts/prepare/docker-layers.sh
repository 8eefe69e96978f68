# shellcheck shell=bash
step "checking Docker's images" "see journalctl -u $RUNTIME_SERVICE"

# Docker syncs its records, but not the layers that it unpacks. After a power cut a layer may be a folder of empty
# files, and Docker never notices that. So if the machine restarts during its first boot, this step restores the
# records that keep_layers has copied. Later images are loaded or pulled again. To remove images would not do: the
# layers of an image that was being loaded belong to none yet, and Docker would use them again.
done_already() { [[ -e $RUN/layers ]]; }

run_step() {
  local records known layer
  if [[ -e $STATE/layers ]]; then
    systemctl stop kubelet.service || :
    docker ps -aq --filter label=io.kubernetes.pod.name | xargs -r docker rm -f || : # with live-restore they go on without Docker
    systemctl stop "$RUNTIME_SERVICE"
    records=$(tar -tPf "$STATE/layers" | sed -n 's|/$||; 1p')
    rm -rf "$records"
    tar -xPf "$STATE/layers"
    # Layers without a record are removed. Most storage drivers have a folder for each layer, in their own folder or
    # one level deeper. On old kernels rm cannot remove a layer of btrfs, and only empties it.
    known=$(find "$records" -path '*/layerdb/*-id' -exec cat {} +)
    find "${records%/image/*}/${records##*/}" -maxdepth 2 -type d -regextype posix-extended -regex '.*/[0-9a-f]{64}(-init)?' -prune -print |
      while IFS= read -r layer; do
        [[ $known == *"${layer##*/}"* ]] || rm -rf "$layer" || :
      done
    systemctl start "$RUNTIME_SERVICE"
    systemctl start --no-block kubelet.service || :
  else
    if [[ $(docker images -q) ]]; then sync; fi
    keep_layers
  fi
  : >"$RUN/layers"
}
