# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "writing the kubelet's flags" "see /var/lib/kubelet/kubeadm-flags.env"

# No upgrade of kubeadm writes the spec's flags. All other flags and lines stay.
run_step() {
  local file=/var/lib/kubelet/kubeadm-flags.env line word words stay=()
  back_up "$file"
  grep -q '^KUBELET_KUBEADM_ARGS=".*"$' "$file"
  while IFS= read -r line || [[ $line ]]; do
    if [[ $line =~ ^KUBELET_KUBEADM_ARGS=\"(.*)\"$ ]]; then
      read -ra words <<<"${BASH_REMATCH[1]}"
      for word in "${words[@]}"; do
        if [[ " ${flags_dropped[*]} " != *" ${word%%=*} "* ]]; then stay+=("$word"); fi
      done
      stay+=("${flags_added[@]}")
      line="KUBELET_KUBEADM_ARGS=\"${stay[*]}\""
    fi
    printf '%s\n' "$line"
  done <"$JOB/kept$file" | atomic_write "$file" "$(stat -c %a "$file")"
}
