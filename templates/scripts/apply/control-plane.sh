# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "running kubeadm upgrade" "see journalctl -u muster-apply -u kubelet, and /var/log/pods"
shows "$PHASES"

# accompany PROCESS: while kubeadm runs, this saves etcd's newest manifest, which kubeadm does not sync. It also saves
# why a component has ended, because the kubelet deletes that log with the pod.
accompany() {
  while [[ -d /proc/$1 ]]; do
    if [[ -s $PODS/etcd.yaml ]] && ! cmp -s "$PODS/etcd.yaml" "$JOB/etcd.yaml"; then
      install_file "$PODS/etcd.yaml" "$JOB/etcd.yaml" || :
    fi
    tail -qn 2 /var/log/pods/kube-system_*-"$node"_*/*/*.log 2>/dev/null |
      grep -aoE '(Error: |"command failed"|F[0-9]{4} ).*' >>"$JOB/causes" || :
    sleep 0.5
  done
}

# run_kubeadm: its preflight check gives a Job 15 seconds. That is too short while the controller manager and the
# scheduler elect their leaders, as after etcd's patch. Nothing has changed then, so it is tried again.
run_kubeadm() {
  local end=$((SECONDS + WAIT))
  while :; do
    : >"$log"
    kubeadm upgrade "${upgrade[@]}" --config "$JOB/upgrade.yaml" <<<y &
    accompany $!
    if wait $!; then return; fi
    if ! grep -qF '[ERROR CreateJob]' "$log" || ((SECONDS >= end)); then fail "$(sort -u "$JOB/causes")"; fi
  done
}

# restart PROGRAM: for a component whose files have changed, unless kubeadm has restarted it.
restart() {
  if ! cmp -s "$PODS/$1.yaml" "$JOB/kept$PODS/$1.yaml"; then return; fi
  restart_pod "$1" muster-applied "$id"
  wait_for pod_restarted "$1-$node" muster-applied "$id" || fail "$1 is not ready with its new files"
}

# drop_copies: deletes the copies of etcd's data, with every Secret, that kubeadm has made in this job.
drop_copies() {
  local copy
  for copy in /etc/kubernetes/tmp/kubeadm-backup-etcd-*; do
    if [[ -s $JOB/copies.before ]] && ! grep -qxF "$copy" "$JOB/copies.before"; then rm -rf "$copy"; fi
  done
}

# reach NODE...: prints the nodes whose kubelets this machine's own API server reaches. The name exec/ stands for
# kubectl exec. gen apply has no other way to machines, and another API server would hide the loss.
reach() {
  local name
  for name; do
    if [[ $name == exec/ ]]; then
      own_api exec "kube-scheduler-$node" -- kube-scheduler --version </dev/null &>/dev/null || continue
    else
      own_api get --raw "/api/v1/nodes/$name/proxy/healthz/ping" &>/dev/null || continue
    fi
    echo "$name"
  done
}

ready_nodes() {
  own_api get nodes -o "jsonpath={range .items[*]}{.metadata.name} $READY{\"\\n\"}{end}" | sed -n 's/ True$//p'
}

# note_reach: asks this machine's kubelet, and those of the first and the last nodes, because each question takes a
# moment.
note_reach() {
  local others
  mapfile -t others < <(ready_nodes | grep -vxF "$node" || :)
  if ((${#others[@]} > 10)); then others=("${others[@]:0:5}" "${others[@]: -5}"); fi
  mapfile -t reached < <(reach exec/ "$node" "${others[@]}")
}

# reaches_again: a node that is no longer Ready has another fault. $lost names the first one that is missing.
reaches_again() {
  local name nodes
  for name in "${reached[@]}"; do
    if [[ $(reach "$name") ]]; then continue; fi
    lost="reach the kubelet of $name"
    if [[ $name == exec/ ]]; then lost="serve kubectl exec"; fi
    if [[ $name == exec/ || $name == "$node" ]] || ! nodes=$(ready_nodes) || grep -qxF "$name" <<<"$nodes"; then return 1; fi
  done
}

run_step() {
  local name reached lost manifests=("$PODS"/{etcd,kube-apiserver,kube-controller-manager,kube-scheduler}.yaml)
  back_up "${manifests[@]}" "${KUBELET_FILES[@]}" /etc/kubernetes/{admin,super-admin,controller-manager,scheduler}.conf \
    "$CERTIFICATES_DIR"/{apiserver{,-kubelet-client,-etcd-client},front-proxy-client,etcd/{server,peer,healthcheck-client}}.{crt,key}
  printf '%s\n' /etc/kubernetes/tmp/* | atomic_write "$JOB/copies.before"
  for name in "${folders[@]}"; do [[ -d $name ]] || install -d -m 0700 "$name"; done
  name_socket # an earlier undo may not have reached the API
  note_reach
  run_kubeadm
  for name in "${restarts[@]}"; do restart "$name"; done
  await_health
  wait_for reaches_again || fail "with this change the API server does not $lost, so gen apply would lose its way to the machines"
  for name in "${manifests[@]}"; do
    if [[ $name != */etcd.yaml ]] || ! cmp -s "$name" "$JOB/kept$name"; then mark_unedited "$name"; fi
  done
  if [[ ${upgrade[*]} != *phase* ]]; then mark_unedited config.yaml; fi
  drop_copies
}

# If the machine does not recover, people may need the copy.
undo_step() {
  await_health
  drop_copies
  name_socket
}
