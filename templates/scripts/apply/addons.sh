# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "installing add-ons" "see kubectl get pods -A, and helm list -A; what was installed before the failure stays"
# shellcheck disable=SC2034 # the runner reads it
tries=3

# As at the first boot, one that fails does not hold up the others, whose CRDs it may need.
run_step() {
  local file i left=0
  for file in "${cni_files[@]}"; do kubectl_admin apply "${APPLY_FLAGS[@]}" -f "$file"; done
  for i in "${addons[@]}"; do
    if recorded "apply/job/addons/$i"; then continue; fi
    (set +u && install_addon "$i") & # it is the first boot's
    if wait $!; then commit "apply/job/addons/$i"; else left=1; fi
  done
  return $left
}
