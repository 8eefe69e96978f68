# shellcheck shell=bash
# shellcheck disable=SC2153 # lib.sh and cluster.sh have the variables
# What gen apply calls through its pod. Each call is short, and may be repeated, because a restart of the kubelet, the
# runtime or an API server ends it.
set -eo pipefail
export LC_ALL=C PATH=/usr/sbin:/usr/bin:/sbin:/bin
if [[ -e /etc/muster/node.conf ]]; then load_conf /etc/muster/node.conf; fi

# answer NAME COMMAND...: prints the command's output in base64, and the name. If the command fails, the call fails.
answer() {
  "${@:2}" </dev/null | base64 -w0
  echo " $1"
}

# look: reads the machine, and changes nothing. gen sets paths, texts, units and services.
# It answers "unsettled" if a job ran at any time meanwhile, because some answers may then be out of date.
look() {
  local before
  before=$(last_job)
  read_machine
  if [[ $before == running* || $(last_job) != "$before" ]]; then answer unsettled echo yes; fi
}
last_job() { maybe cat "$APPLY/state" "$APPLY/id"; }

# shellcheck disable=SC2154
read_machine() {
  local file unit recorded=()
  if [[ ! -e /etc/muster/node.conf ]]; then return; fi
  if [[ -e $STATE/record ]]; then mapfile -t recorded < <(sed -n 's|^[^ ]* /|/|p' "$STATE/record"); fi
  mapfile -t paths < <(printf '%s\n' "${paths[@]}" "${recorded[@]}" "${MANIFESTS[@]}" "${ADDON_FILES[@]}" "${ADDON_VALUES[@]}" \
    "${DOWNLOAD_PATHS[@]}" /etc/sudoers.d/muster-* | sort -u | grep .)
  answer files describe "${paths[@]}"
  answer links describe_links "${paths[@]}"
  answer readers readers_of "${paths[@]}"
  answer packaged packaged "${paths[@]}"
  answer originals originals "${paths[@]}"
  answer sources source_states
  answer volume-keys volume_keys "${paths[@]}"
  answer cryptsetup-users cryptsetup_users "${paths[@]}"
  read_mounts
  for file in "${recorded[@]}"; do # their texts say whether Muster has made them
    if [[ $file == /etc/apt/sources.list.d/* || $file == /etc/yum.repos.d/* ]]; then texts+=("$file"); fi
  done
  for file in "${texts[@]}" "${MANIFESTS[@]}"; do
    if [[ -f $file ]]; then answer "$file" cat "$file"; fi
  done
  for file in "$PODS"/{etcd,kube-apiserver,kube-controller-manager,kube-scheduler}.yaml; do
    if [[ -e $file ]]; then answer "image:$(basename "$file" .yaml)" image_in "$file"; fi
  done
  for unit in "${units[@]}"; do answer "unit:$unit" maybe systemctl is-enabled "$unit"; done
  for unit in "${services[@]}"; do answer "service:$unit" maybe systemctl cat "$unit"; done
  answer kubeadm-began maybe stat -c %Y "$STATE"/{kubeadm,join}.started
  answer kubeadm-ended maybe stat -c %Y "$STATE"/{init,join}.done
  answer certificate maybe cat "$CERTIFICATES_DIR/apiserver.crt"
  answer edited edited_since_kubeadm
  answer kubeadm maybe kubeadm version -o short
  answer kubelet maybe kubelet --version
  answer rendezvous maybe rendezvous version
  answer expiring maybe expiring_keys
  answer firewall lost_firewall
  if ! command -v nft >/dev/null; then answer nft echo missing; fi
  answer cgroups maybe stat -fc %T /sys/fs/cgroup
  answer free df -B1M --output=avail /var/lib
  kernel_arguments
  answer reboot maybe reboot_due
  answer unfinished maybe unfinished
  answer boot cat /proc/sys/kernel/random/boot_id
  if [[ -e $PODS/etcd.yaml ]]; then
    answer etcd-size maybe du -sm "$(flag_in etcd data-dir)/."
    answer etcd-room df -B1M --output=avail /etc/kubernetes
  fi
  accounts
}

kernel_arguments() { if ! in_container; then answer cmdline cat /proc/cmdline; fi; }

# after_change: says whether a job has made a reboot due, or how one has gone.
after_change() {
  kernel_arguments
  answer reboot maybe reboot_due
  answer unbooted maybe unbooted_kernel
}

# leaving: reads a machine for gen remove, which has no plan of it.
leaving() {
  answer conf maybe cat /etc/muster/node.conf
  answer record maybe grep ' pool$' "$STATE/record"
  answer state maybe cat "$APPLY/state"
}

rendezvous_state() { answer state maybe systemctl is-active muster-rendezvous.service; }

# start_backup: also starts a timer that was stopped after a theft. It does not wait, because backup.command may take hours.
start_backup() {
  if systemctl is-enabled --quiet muster-backup.timer; then systemctl start muster-backup.timer; fi
  systemctl start --no-block muster-backup.service
}

# connections: lists the established TCP connections to the ports that gen has set.
# shellcheck disable=SC2154
connections() {
  local filter
  printf -v filter ' or sport = :%s' "${ports[@]}"
  answer connections ss -Htn state established "(${filter# or} )"
}

# resolve NAME
resolve() { answer addresses maybe getent ahosts "$1"; }

# as_endpoint: says what this control plane can contribute to the API's endpoint.
as_endpoint() {
  answer certificate cat "$CERTIFICATES_DIR/apiserver.crt"
  answer keepalived maybe systemctl is-active keepalived.service
}

# reach_api URL CERTIFICATES: answers "ok" if an API server with one of these certificates responds at the URL.
reach_api() {
  local trusted
  trusted=$(mktemp)
  printf '%s' "$2" | base64 -d >"$trusted"
  answer api maybe kubectl --kubeconfig "$ADMIN" --server "$1" --certificate-authority "$trusted" --tls-server-name kubernetes \
    --cache-dir "$RUN/kubectl" --request-timeout 5s get --raw /readyz
  rm "$trusted"
}

# packaged FILE...: prints the files that also belong to a package of the system.
packaged() {
  { maybe cat /var/lib/dpkg/info/*.list && maybe grep -o '/.*' /var/lib/ucf/hashfile && maybe rpm -qlf "$@"; } |
    maybe grep -xFf <(printf '%s\n' "$@")
}

# edited_since_kubeadm: prints the files that kubeadm would overwrite, and that were written after the first boot, the
# last job, and kubeadm's last upgrade.
edited_since_kubeadm() {
  local file copy last stamps
  for file in "$PODS"/{etcd,kube-apiserver,kube-controller-manager,kube-scheduler}.yaml /var/lib/kubelet/config.yaml; do
    stamps=("$STATE"/{init,join}.done "$APPLY/written/${file##*/}")
    case $file in
    "$PODS"/*) for copy in /etc/kubernetes/tmp/kubeadm-backup-manifests*/"${file##*/}"; do stamps+=("${copy%/*}"); done ;;
    *) stamps+=(/etc/kubernetes/tmp/kubeadm-kubelet-config*) ;;
    esac
    last=$(maybe stat -c %Y "${stamps[@]}" | sort -n | tail -n 1)
    if [[ -e $file ]] && (($(stat -c %Y "$file") > last + 2)); then echo "$file"; fi
  done
}

# accounts: leaves out the system's own users. A key also forwards ports for a user without a shell.
accounts() {
  local user home shell file hash
  while IFS=: read -r user _ _ _ _ home shell; do
    if [[ $shell =~ /(nologin|false|sync)$ && ! -e $home/.ssh ]] && ! grep -qsxF "y user:$user" "$STATE/record"; then continue; fi
    answer "groups:$user" maybe id -nG "$user"
    hash=$(maybe getent shadow "$user" | cut -d: -f2)
    if [[ $hash == \$* ]]; then answer "password:$user" sha256sum <(printf %s "$hash"); fi
    while read -r file; do answer_keys "$user" "$file"; done < <(key_files "$user")
  done < <(grep -hs '^[^#+-]' /etc/passwd /usr/share/baselayout/passwd)
}

# answer_keys USER FILE: the user reads the file, because root would follow a link that they have put there. A file that
# cannot be read is not empty. Root may not even see it, as on NFS.
answer_keys() {
  local text missing="No such file or directory"
  if [[ $(stat -Lc '' "$2" 2>&1) == stat:*": $missing"* ]]; then return; fi # Rust's stat appends the error number
  if text=$(timeout 20 runuser -u "$1" -- head -c 1000000 "$2" 2>&1 </dev/null); then
    answer "keys:$1:$2" echo "$text"
  elif [[ $text != head:*"$missing" ]]; then
    answer "unread:$1:$2" echo "${text##*: }"
  fi
}

plane_health() {
  answer api maybe own_api get --raw /readyz
  if [[ -e $PODS/etcd.yaml ]]; then
    answer etcd maybe own_etcd_says /health
    answer members maybe own_etcd_says /v3/cluster/member/list -d '{}'
  fi
}

plane_ages() { answer ages ages_of etcd kube-apiserver kube-controller keepalived; }

# ages_of NAME...: prints for how many seconds each program has run, if it runs. The kernel keeps 15 characters of a name.
# The oldest process counts, because keepalived forks for each check.
ages_of() {
  ps -e -o etimes= -o comm= --sort=start_time | awk -v names=" $* " 'index(names, " " $2 " ") && !seen[$2]++ {print $1}'
}

missing_downloads() { answer missing_downloads find_missing_downloads; }

digest_at_url() { answer digest_at_url maybe hash_download; }

updates() { answer updates list_updates; }

offers() { answer offers maybe key_offers; }

# proxy_mode URL
proxy_mode() { answer proxy_mode maybe curl -fsg -m 5 --noproxy '*' "$1"; }

# pod_network [ADDRESS]: runs in a pod with an IP address of its own, and calls the Service kubernetes and another pod.
# Nothing listens in that pod, so its kernel answers with a refusal.
pod_network() {
  answer service connects "${KUBERNETES_SERVICE_HOST:-}:${KUBERNETES_SERVICE_PORT:-}" "> GET /"
  if [[ ${1:-} ]]; then answer peer connects "$1:9" "Connection refused"; fi
}

# connects HOST:PORT TEXT: prints whether curl's trace has a text. A firewall refuses too, but with ICMP.
# Flatcar's bash cannot open sockets.
connects() {
  local before said
  before=$(unreachables)
  said=$(curl -q -sv -m 8 --noproxy '*' "http://$1/" 2>&1 >/dev/null) || :
  if [[ $said == *"$2"* && $(unreachables) == "$before" ]]; then echo reached; else echo lost; fi
}
unreachables() { grep ^Icmp: /proc/net/snmp | cut -d' ' -f5; }

# pod_facts: runs in such a pod too.
pod_facts() {
  answer mtu maybe pod_mtu
  read_mounts
  answer firewall lost_firewall
}

# pod_mtu: Cilium sets it on the route, and other CNI plugins on the interface.
pod_mtu() { { ip route show default && ip link show eth0; } | grep -oE 'mtu [0-9]+' | sed -n '1s/mtu //p'; }

# lost_firewall: prints "lost" if something has removed Muster's table, as nft flush ruleset does, or emptied one of its chains.
lost_firewall() {
  local tables empty_chain=';[[:space:]]*[}]'
  systemctl is-active --quiet muster-firewall.service 2>/dev/null || return 0
  tables=$(nsenter -t 1 -n nft list tables 2>/dev/null) || return 0
  if [[ $tables != *"inet muster"* || $(nsenter -t 1 -n nft list table inet muster) =~ $empty_chain ]]; then echo lost; fi
}

# packet_sizes MTU ADDRESS: sends a full and a small packet to another pod.
packet_sizes() {
  answer large echoes "$2" "$1"
  answer small echoes "$2" 100
}

# echoes ADDRESS SIZE: prints whether a UDP packet of exactly that size gets an ICMP reply. "Fragmentation needed" counts,
# because the kernel then adapts. Not every image has ping, but all have logger. IP, UDP and logger add 46 bytes.
echoes() {
  local before pause
  before=$(unreachables)
  for pause in 0.1 0.5 1 1 1; do
    logger -d -n "$1" -P 9 -S 65535 --rfc5424=notq,notime,nohost -t x "$(printf "%0$(($2 - 46))d" 0)" 2>/dev/null || :
    sleep $pause
    if [[ $(unreachables) != "$before" ]]; then echo reached && return; fi
  done
  echo lost
}

busy() { [[ $(systemctl is-active "$UNIT") == activ* ]]; }

# lock_job: a call goes on when gen hangs up, so the next one may overtake it.
lock_job() {
  install -d -m 0700 "$RUN"
  exec 8>"$RUN/apply.lock"
  flock -w 60 8
}

# start_job ID SIZE: unpacks a job from standard input, and starts its unit. Only the mark in $RUN lets the unit go
# forward, so after a restart of the machine it undoes the job.
start_job() {
  lock_job
  install -d -m 0700 "$APPLY"
  if recorded apply/id "$1"; then head -c "$2" >/dev/null && return; fi
  if busy || [[ -e $JOB/kept.done ]]; then echo "another job has not ended: see systemctl status $UNIT" >&2 && return 1; fi
  rm -rf "$JOB" "$APPLY/begun"
  mkdir "$JOB"
  head -c "$2" | tar -xzmf - -C "$JOB"
  sync -f "$JOB"
  atomic_write "/etc/systemd/system/$UNIT" <"$JOB/$UNIT"
  systemctl enable --quiet "$UNIT"
  sync -f /etc/systemd/system
  commit apply/state "running start"
  : >"$RUN/apply.go"
  commit apply/id "$1"
  systemctl start --no-block "$UNIT"
}

# job_state LAST [orphaned]: waits some seconds for a state other than LAST, and prints it with the steps so far and the
# end of a failed step's output. The run of an orphaned job has ended. Such a job does not begin any more, and does not
# wait for a confirmation that cannot come.
job_state() {
  local state end=$((SECONDS + 10))
  if [[ ${2:-} && -d $JOB ]]; then touch "$JOB/orphaned" || :; fi # the job may just end
  while state=$(maybe cat "$APPLY/state") && [[ $state == "$1" ]] && ((SECONDS < end)); do sleep 0.3; done
  if [[ $state != running* ]]; then
    while busy && ((SECONDS < end + 20)); do sleep 0.2; done
  elif [[ $state == "$1" ]] && ! busy; then
    if [[ ${2:-} ]]; then rm -f "$RUN/apply.go"; fi
    systemctl start --no-block "$UNIT" # start_job was cut short
  fi
  answer state echo "$state"
  answer begun maybe cat "$APPLY/begun"
  answer log maybe tail -n 15 "$APPLY/log"
  answer lock maybe lock_holder
}

# lock_holder: names the process for whose lock apt, dpkg or dnf waits.
lock_holder() {
  local id
  id=$(maybe tail -qn 4 "$RUN/packages.out" "$APPLY/log" | sed -nE 's/.*(held by process|process with pid) ([0-9]+).*/\2/p' | tail -n 1)
  if [[ $id && -e /proc/$id ]]; then echo "$(<"/proc/$id/comm") (process $id)"; fi
}

confirm_job() { if [[ -d $JOB ]]; then : >"$JOB/confirmed"; fi; }

# save_record SIZE: a stream that was cut must not become the record.
save_record() {
  local text
  IFS= read -r -N "$1" text
  rm -f "$APPLY/formatting" # see with_own_note
  printf %s "$text" | atomic_write "$STATE/record" 600
}

# restart_machine BOOT: does nothing if the machine has restarted since that boot.
restart_machine() { if [[ $(</proc/sys/kernel/random/boot_id) == "$1" ]]; then systemctl --no-block reboot; fi; }

# clean_up: a job whose unit has not started yet needs its files too.
clean_up() {
  lock_job
  answer state maybe cat "$APPLY/state"
  if grep -qs ^running "$APPLY/state" || busy || [[ -e $JOB/kept.done ]]; then return; fi
  rm -rf "$STAGED" "$JOB"
}
