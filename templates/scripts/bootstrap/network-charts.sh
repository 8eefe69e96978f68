# shellcheck shell=bash
step "installing the pod network with Helm" "see kubectl --kubeconfig $ADMIN get nodes,pods -A, and helm --kubeconfig $ADMIN list -A"
advises '^the add-on .* failed: ' "if this persists, correct the spec and run gen apply"

# The control plane that ran kubeadm init installs it. Another one does so only if no node is Ready, see cni.sh.
done_already() { recorded network.done || { ! recorded init.done && somebody_ready; }; }

# define_kinds: defines the kinds in the manifests of the add-ons. The chart of the pod network may have objects of them, or
# look for them when it starts. Everything else in the manifests waits for a node that is ready.
define_kinds() {
  local i kinds=$RUN/kinds.yaml
  for ((i = ADDONS_OF_NETWORK; i < ${#ADDON_NAMES[@]}; i++)); do
    if [[ ${ADDON_NAMESPACES[i]} ]]; then continue; fi
    get_addon "$i"
    awk 'BEGIN { RS = "\n---" } /(^|\n)kind: *"?CustomResourceDefinition/ { print "---\n" $0 }' "${ADDON_FILES[i]}" >"$kinds"
    if [[ -s $kinds ]]; then kubectl_admin apply "${APPLY_FLAGS[@]}" -f "$kinds"; fi
  done
}

run_step() {
  if has_network; then return; fi
  exec 7>"$RUN/charts.lock" # the step chart-images may still be downloading the same files
  flock 7
  define_kinds &
  wait $! || echo "some manifests of add-ons cannot be read yet: the pod network does not wait for them"
  install_addons 0 "$ADDONS_OF_NETWORK"
  commit network.done
}
