# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "deleting the cluster's keys and state" "erase the disk"

# This step runs only after stop_for_good has recorded that the cluster has dropped this machine. From then on the job
# is never undone, and repeats this step after a power cut.

REPORTER=$RUN/reporter.conf

# save_credential: keeps the kubelet's credential in memory, for the report. A power cut loses it. If kubelet.conf is
# already deleted, kubectl prints an empty kubeconfig, with which it would send the report to localhost:8080.
save_credential() {
  local text
  if [[ ! -e /etc/kubernetes/kubelet.conf ]]; then return; fi
  if text=$(as_node config view --raw --flatten) && [[ $text ]]; then (umask 077 && echo "$text" >"$REPORTER"); fi
}

# record_paths: the list depends on files that are about to go. The file systems are recorded too, because after a power
# cut the files of one that is not mounted would look deleted.
record_paths() {
  local found point
  if [[ -e $JOB/wiped ]]; then return; fi
  read_mount_points && found=$(wiped_paths) || return
  for point in "${MOUNTED[@]}"; do
    if [[ $'\n'$found == *$'\n'"$point"/* ]]; then echo "$point"; fi
  done | atomic_write "$JOB/file-systems" || return
  atomic_write "$JOB/wiped" <<<"$found"
}

has_file_systems() {
  local point
  read_mount_points || return
  while IFS= read -r point; do is_mounted "$point" || return; done <"$JOB/file-systems"
}

# prevent_first_boot: comes before the records of the steps go. Otherwise the next boot could join the cluster again, with
# the files that are left or with a seed ISO.
prevent_first_boot() {
  local unit
  if [[ -d /etc/cloud && ! -e /etc/cloud/cloud-init.disabled ]]; then
    atomic_write /etc/cloud/cloud-init.disabled <<<"by Muster, since this machine is wiped" || return
  fi
  rm -f /etc/muster/node.conf || return
  for unit in muster.target muster-{verify,bootstrap,nics,backup,renew-certificates}.service "${retired_units[@]}"; do
    systemctl stop "$unit" 2>/dev/null || :
    systemctl disable --quiet "$unit" 2>/dev/null || :
  done
  sync_system
}

# remove_containers: their records have the Secrets in their environment. Images and other programs' containers stay.
remove_containers() {
  local ids ctr=(timeout 120 ctr --address "${CRI_SOCKET#unix://}" -n k8s.io)
  case $RUNTIME in
  containerd)
    "${ctr[@]}" tasks ls -q | xargs -r "${ctr[@]}" tasks rm -f
    "${ctr[@]}" containers ls -q | xargs -r "${ctr[@]}" containers rm
    ids=$("${ctr[@]}" containers ls -q)
    ;;
  docker)
    timeout 120 docker ps -aq --filter label=io.kubernetes.pod.name | xargs -r timeout 120 docker rm -f
    ids=$(timeout 120 docker ps -aq --filter label=io.kubernetes.pod.name)
    ;;
  crio)
    timeout 120 crictl -r "$CRI_SOCKET" rmp -fa
    ids=$(timeout 120 crictl -r "$CRI_SOCKET" ps -aq)
    ;;
  esac && [[ ! $ids ]]
}

# unmount_pod_volumes: a bind mount shares its submounts with its source, which would lose them too unless it is private.
unmount_pod_volumes() {
  local point
  for point in "${MOUNTED[@]}"; do
    if is_pod_volume "$point"; then timeout 30 mount -c --make-rprivate "$point" && timeout 30 umount -cl "$point"; fi
  done 2>/dev/null
  read_mount_points
}

has_mount_below() {
  local point
  for point in "${MOUNTED[@]}"; do
    if [[ $point == "$1"/* ]]; then return 0; fi
  done
  return 1
}

# erase PATH: deletes a tree, except for the mounts in it, and prints what it should have deleted and has not. rm alone
# would enter a bind mount of the same file system.
erase() {
  local entry
  if is_mounted "$1"; then
    if is_pod_volume "$1"; then echo "$1"; fi
  elif has_mount_below "$1"; then
    for entry in "$1"/{*,.[!.]*,..?*}; do erase "$entry"; done
  else
    rm -rf --one-file-system -- "$1" || echo "$1"
  fi
}

# erase_paths: prints what is left. A directory that has become a link since the list was made is not followed.
erase_paths() {
  local path
  while IFS= read -r path; do
    if [[ ! $path ]]; then continue; fi
    if [[ $(realpath -m -- "${path%/*}") == "${path%/*}" ]]; then erase "$path"; else echo "$path"; fi
  done <"$JOB/wiped"
  while IFS= read -r path; do sync -f "$path" || echo "$path"; done < <(echo / && cat "$JOB/file-systems")
}

# wipe: prints what is left, and fails if it could not try everything.
wipe() {
  { stop_for_good || :; } >&2
  record_paths && prevent_first_boot >&2 || return
  WAIT=60 wait_for remove_containers >&2 || echo "the containers of the pods"
  WAIT=60 wait_for has_file_systems && unmount_pod_volumes || return
  erase_paths
}

# report_wipe REASON MESSAGE: creates the Event for which gen waits, because gen cannot reach a machine without a Node.
report_wipe() {
  local server event now
  now=$(date -u +%FT%TZ)
  printf -v event '{"metadata":{"name":"muster-wipe-%s"},"involvedObject":{"kind":"Node","name":"%s","uid":"%s"},"type":"Normal",'\
'"source":{"component":"muster"},"firstTimestamp":"%s","lastTimestamp":"%s","reason":"%s","message":"%s"}' \
    "$node" "$node" "$node_uid" "$now" "$now" "$1" "$(tr -cd 'a-zA-Z0-9 .,:/~_+-' <<<"${2:0:900}")"
  for server in "${servers[@]}" ""; do
    if kubectl --kubeconfig "$REPORTER" ${server:+--server "https://$server"} --request-timeout 10s \
      create --raw /api/v1/namespaces/default/events -f - <<<"$event" >/dev/null; then return; fi
  done
  return 1
}

run_step() {
  local left reason=Wiped message="it is wiped"
  recorded apply/job/dropped
  save_credential
  left=$(wipe) || left="the cluster's files"
  if [[ $left ]]; then
    reason=NotWiped message="it has not deleted ${left//$'\n'/, }"
  else
    commit wiped "$(</proc/sys/kernel/random/boot_id)"
  fi
  say "gen remove: $message"
  status "gen remove: $message" || :
  systemctl daemon-reload || :
  if [[ -e $REPORTER ]]; then WAIT=60 wait_for report_wipe "$reason" "$message" || :; fi
  find "$RUN" -xdev -type f -delete
}
