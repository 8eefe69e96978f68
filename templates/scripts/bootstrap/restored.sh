# shellcheck shell=bash
step "tidying the restored cluster" "see kubectl --kubeconfig $ADMIN -n kube-system get pods,configmaps"

done_already() { ! recorded init.done || recorded restored.done; }

in_system() { kubectl_admin -n kube-system "$@"; }

# enable_addons: a restore skips kubeadm's phase addon, for which kubeadm disables CoreDNS and kube-proxy in all later
# upgrades. One that the spec switches off, or that the backup does not have from kubeadm, stays disabled.
enable_addons() {
  local was text key object managers
  was=$(in_system get configmap kubeadm-config -o 'jsonpath={.data.ClusterConfiguration}') || return
  text=$was
  for key in "${KUBEADM_ADDONS[@]}"; do
    object=deployment/coredns
    if [[ $key == proxy ]]; then object=daemonset/kube-proxy; fi
    managers=$(in_system get "$object" --ignore-not-found -o 'jsonpath={.metadata.managedFields[*].manager}') || return
    if [[ " $managers " != *" kubeadm "* ]]; then continue; fi
    text=${text/$'\n'$key$':\n  disabled: true\n  '/$'\n'$key$':\n  '}
    text=${text/$'\n'$key$':\n  disabled: true'/$'\n'$key': {}'}
  done
  if [[ $text == "$was" ]]; then return; fi
  printf 'data:\n  ClusterConfiguration: |\n    %s\n' "${text//$'\n'/$'\n    '}" >"$RUN/kubeadm-config.patch" || return
  in_system patch configmap kubeadm-config --field-manager=muster-first-boot --type=merge --patch-file "$RUN/kubeadm-config.patch"
}

# end_gen_apply: gen apply takes its backup while it has privileged pods and the Lease.
end_gen_apply() {
  in_system delete pods -l app.kubernetes.io/name=muster-apply --grace-period=0 --force --wait=false || return
  in_system delete lease muster-renew-certificates --ignore-not-found --wait=false
}

# restart_flannel: flannel writes the MAC address of its tunnel into the Node only when it starts. The backup has the
# old one of a worker that was replaced since.
restart_flannel() { kubectl_admin -n kube-flannel delete pods -l app=flannel --field-selector "spec.nodeName!=$NODE_NAME" --wait=false; }

# run_step: a webhook whose pods are not back yet must not hold up the restore.
run_step() {
  local task
  for task in enable_addons end_gen_apply restart_flannel renew_bridges; do
    if "$task"; then continue; fi
    readiness >/dev/null # if the API server does not answer, the step fails and is tried again
    if "$task"; then continue; fi
    if [[ $task == restart_flannel ]]; then
      say "$LABEL: the cluster refuses to restart flannel: run kubectl -n kube-flannel delete pods -l app=flannel later"
    elif [[ $task == renew_bridges ]]; then
      say "$LABEL: the cluster refuses the Jobs that check the pod subnets: reboot each worker that was replaced since the backup"
    else
      say "$LABEL: the cluster refuses a change, which the next gen apply makes"
    fi
  done
  commit restored.done
}
