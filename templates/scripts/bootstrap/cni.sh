# shellcheck shell=bash
step "applying the network plugin's manifests" "see kubectl --kubeconfig $ADMIN get nodes,pods -A, and the manifests: ${MANIFESTS[*]}"

# The control plane that ran kubeadm init applies the manifests. Another one does so only if no node is Ready, because
# the first one may have died before it applied them. A control plane that is added later must not change the network.

# All nodes wait for the founder here, so it does not ask the API server first.
done_already() {
  local file
  if recorded init.done; then recorded cni.done; return; fi
  if somebody_ready; then return; fi
  for file in "${MANIFESTS[@]}"; do kubectl_admin get -f "$file" >/dev/null || return; done
}

run_step() {
  local file flags
  if has_network; then return; fi
  for file in "${MANIFESTS[@]}"; do
    flags=("${APPLY_FLAGS[@]}")
    # gen has written this one. To validate it, the new API server would first have to build its OpenAPI documents.
    if [[ $file == */flannel.yaml ]]; then flags+=(--validate=false); fi
    kubectl_admin apply "${flags[@]}" -f "$file"
  done
  commit cni.done
}
