#!/bin/bash
# gen made this file from its templates, without their comments. gen explain FILE:LINE says where a line comes from.
STATE=/var/lib/muster RUN=/run/muster ISSUE=/etc/issue.d/muster.issue
WAIT=${MUSTER_WAIT:-300} POLL=${MUSTER_POLL:-2}
# shellcheck disable=SC2034
PHASES='^\[[a-z-]+\]( [A-Za-z]+\>){,7}'
load_conf() {
# shellcheck source=/dev/null
. "$1" || return
NODE_NAME=${NODE_NAME:-${HOSTNAME,,}} CERTIFICATES_DIR=${CERTIFICATES_DIR:-/etc/kubernetes/pki}
export PATH=${BIN_DIR:+$BIN_DIR:}/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
if [[ $HTTP_PROXY ]]; then export HTTP_PROXY http_proxy=$HTTP_PROXY; fi
if [[ $HTTPS_PROXY ]]; then export HTTPS_PROXY https_proxy=$HTTPS_PROXY; fi
if [[ $NO_PROXY ]]; then export NO_PROXY no_proxy=$NO_PROXY; fi
# shellcheck disable=SC2034
ADMIN=/etc/kubernetes/admin.conf GRANT=/etc/muster/rendezvous/grant
}
say() {
echo "muster: $*" >&3
{ echo "muster: $*" >>/dev/console; } 2>/dev/null || :
}
status() {
local line="muster: $NODE_NAME: ${*//\\/}"
grep -qsxF "$line" "$ISSUE" || { mkdir -p "${ISSUE%/*}" && echo "$line" >"$ISSUE" && { agetty --reload 2>/dev/null || :; }; }
}
waiting() {
[[ ${waited:-} == "$*" ]] && return
waited=$*
say "$LABEL: waiting for $*"
status "waiting for $*"
# shellcheck disable=SC2154
echo "waiting for $*" >"$log.waits"
}
wait_for() {
local end=$((SECONDS + WAIT))
until "$@"; do
((SECONDS < end)) || return 1
sleep "$POLL"
done
}
atomic_write() {
local text new=$1.muster-new
IFS= read -r -d '' text || :
[[ -f $1 ]] && cmp -s "$1" <(printf %s "$text") && [[ $(stat -c %a "$1") == "${2:-644}" ]] && return
mkdir -p "${1%/*}/" && (umask 077 && printf %s "$text" >"$new") && chmod "${2:-644}" "$new" && put "$new" "$1"
}
put() { sync "$1" 2>/dev/null && mv -fT "$1" "$2" && sync "${2%/*}/" 2>/dev/null; }
commit() { atomic_write "$STATE/$1" <<<"${2:-done}"; }
recorded() { [[ -f $STATE/$1 && $(<"$STATE/$1") == "${2:-done}" ]]; }
get() { curl -fsSL --retry 3 --connect-timeout 20 --speed-limit 1000 --speed-time "${MUSTER_SPEED:-60}" -o "$@"; }
config_sum() {
local service=$1
shift
{ cat "$@" "/etc/systemd/system/$service.d/"* 2>/dev/null || :; } | sha256sum
}
service_current() {
systemctl is-active --quiet "$1" && enablement "$1" >/dev/null && recorded "$1.config" "$(config_sum "$@")"
}
service_renew() {
local sum
sum=$(config_sum "$@")
systemctl enable "$1"
systemctl reset-failed "$1" 2>/dev/null || :
systemctl restart "$1"
commit "$1.config" "$sum"
}
enablement() {
local id
id=$(systemctl show -p Id "$1")
systemctl is-enabled "${id#Id=}"
}
unit_exists() { [[ $(systemctl show -p LoadState "$1") == LoadState=loaded ]]; }
synchronised() { timedatectl | grep -E '(NTP|System clock) synchronized: yes' >/dev/null; }
late_enough() {
(($(date +%s) >= ${NOT_BEFORE:-0})) || { echo "the clock says $(date -u), which is before this cluster was made" && return 1; }
}
in_zone() { [[ -z $TIMEZONE || $(readlink /etc/localtime) == */zoneinfo/$TIMEZONE ]]; }
time_service() {
if [[ ! $TIME_CONFIG ]] && ! unit_exists "$TIME_SERVICE"; then return; fi
"service_$1" "$TIME_SERVICE" ${TIME_CONFIG:+"$TIME_CONFIG"}
}
clock_done() {
in_zone || { echo "the time zone is not $TIMEZONE" && return 1; }
if in_container; then late_enough && say "$LABEL: this is a container: the clock is its host's"; return; fi
time_service current || { echo "$TIME_SERVICE does not run with its configuration" && return 1; }
synchronised || [[ -e $RUN/clock ]] || { echo "the clock is not synchronised" && return 1; }
late_enough
}
set_clock() {
if ! in_zone; then
[[ -e /usr/share/zoneinfo/$TIMEZONE ]] || { echo "this machine does not know the time zone $TIMEZONE" && return 1; }
if [[ -f /etc/timezone ]]; then atomic_write /etc/timezone <<<"$TIMEZONE"; fi
ln -sfn "/usr/share/zoneinfo/$TIMEZONE" /etc/localtime.muster-new
mv -fT /etc/localtime.muster-new /etc/localtime
fi
if in_container; then return; fi
time_service current || time_service renew
if ! wait_for synchronised; then
late_enough
say "$LABEL: the clock is not synchronised after $WAIT s; going on with $(date -u)"
: >"$RUN/clock"
fi
}
in_container() { systemd-detect-virt --container --quiet; }
load_modules() {
local module rc=0
if in_container; then return; fi
for module in "${MODULES[@]/%nf?conntrack/$(conntrack_module)}"; do module_loaded "$module" || modprobe -- "$module" || rc=1; done
if [[ $IPVS == true ]]; then /bin/bash "$IPVS_SCRIPT" || rc=1; fi
return $rc
}
module_loaded() {
local name
read -r name < <(modprobe -R "$1" 2>/dev/null) || name=$1
name=${name//-/_}
grep -qs "^$name " /proc/modules || [[ -d /sys/module/$name ]] ||
grep -q "/$name\.ko" <(tr - _ 2>/dev/null <"/lib/modules/$(uname -r)/modules.builtin")
}
conntrack_module() { if modinfo nf_conntrack_ipv4 &>/dev/null; then echo nf_conntrack_ipv4; else echo nf_conntrack; fi; }
set_sysctl() {
local key value path rc=0
while IFS='=' read -r key value || [[ $key ]]; do
read -r key <<<"$key" && read -r value <<<"$value"
case $key in '' | '#'* | ';'*) continue ;; esac
path=$key
[[ ${key%%[./]*} == "${key%%.*}" ]] && path=$(tr ./ /. <<<"$key")
path=/proc/sys/$path
if [[ ! -w $path ]] && in_container; then continue; fi
if [[ $path == */may_detach_mounts && ! -e $path ]]; then continue; fi
echo "$value" >"$path" || { echo "$key cannot be set to '$value'" && rc=1; }
done <"$SYSCTL_FILE"
return $rc
}
keep_files() {
if [[ -e $STATE/kept ]]; then return; fi
[[ $ROLE == worker ]] || own_etcd
(umask 077 && tar -cPf "$STATE/kept.new" -T <(find "$CERTIFICATES_DIR/." /etc/kubernetes/manifests/. /var/lib/kubelet/. -maxdepth 0))
put "$STATE/kept.new" "$STATE/kept"
}
undo_kubeadm() {
local skip=()
if [[ ! -e $STATE/kept ]]; then echo "no kubeadm is unfinished on this machine: nothing is undone" && return 1; fi
if ! recorded etcd.ours; then skip=(--skip-phases remove-etcd-member); fi
kubeadm reset -f --cri-socket "$CRI_SOCKET" --cert-dir "$CERTIFICATES_DIR" "${skip[@]}" || return
if [[ -d /var/lib/etcd ]] && recorded etcd.ours; then find /var/lib/etcd/. -mindepth 1 -delete || return; fi
tar -xPf "$STATE/kept" || return
[[ $ROLE == worker ]] || own_etcd
}
kubeadm_done() { recorded "$1.done" && [[ ! -e $STATE/kept ]]; }
kubeadm_once() {
if ! recorded "$1.done"; then
if [[ -e $STATE/$1.started ]]; then
echo "kubeadm $1 was interrupted: undoing it"
undo_kubeadm
else
keep_files
commit "$1.started"
fi
# shellcheck disable=SC2005
kubeadm "$@" || { echo "$(grep -m1 '\[ERROR ' "$log" || sed '/^To see the/Q' "$log" | tail -n 1)"; return 1; }
sync
commit "$1.done"
fi
rm -f "$STATE/kept"
}
retire_cloud_init() {
sync
if [[ -e /var/lib/cloud/instance ]]; then
atomic_write /etc/cloud/cloud-init.disabled <<<"by Muster, since this machine is set up"
fi
}
ask() {
local server new=$3.new text knows known=0
for server in "${RENDEZVOUS[@]}"; do
code=$(umask 077 && curl -sS --noproxy '*' -K "$GRANT" --cacert /etc/muster/rendezvous/ca.crt "${CURL_ARGS[@]}" \
--connect-timeout 3 -m 60 -H 'Content-Type: application/json' -d "$2" -o "$new" -w '%{http_code}' \
"https://$server/v1/$1" 2>"$new.err") || code=000
text=$(sed -n 's/.*"message":"\(\([^"\\]\|\\.\)*\)".*/\1/p' "$new" 2>/dev/null) knows=2
case $code in
200) put "$new" "$3" && return ;;
000) text="$server does not answer ($(sed 's/^curl: //; s/ after .* ms//' "$new.err"))" knows=1 ;;
503) if grep -q '"code":"waiting"' "$new"; then knows=3; fi ;;
esac
# shellcheck disable=SC2034
if ((knows >= known)); then message=$text known=$knows; fi
rm -f "$new" "$new.err"
[[ $code == 000 || $code == 5?? ]] || break
done
return 1
}
tell() {
local error
error=$(tr -cd 'a-zA-Z0-9 .,:;/()=+-' <<<"${2:-}")
if [[ -e $GRANT ]]; then
ask progress "{\"name\":\"$NODE_NAME\",\"machine\":\"$(</etc/machine-id)\",\"step\":\"$1\",\"error\":\"$error\"}" "$RUN/told"
elif [[ -e /etc/muster/rendezvous/config.json ]]; then
timeout 60 rendezvous progress "$1" "$error"
fi &>/dev/null
}
has_key() { [[ -s ${KEY_FILES[$1]} ]] && ! grep -qsv "${KEY_FINGERPRINTS[$1]}" "$STATE/keys/${KEY_FILES[$1]##*/}"; }
keys_in_place() {
local i
for i in "${!KEY_FILES[@]}"; do has_key "$i" || return; done
}
accept_keys() {
local i home gpg
for i in "${!KEY_FILES[@]}"; do
if has_key "$i"; then continue; fi
home=$(mktemp -d -p "$RUN")
gpg=(gpg --homedir "$home" --batch --no-tty --quiet)
get "$home/fetched" "${KEY_URLS[i]}"
"${gpg[@]}" --import "$home/fetched" || :
if ! "${gpg[@]}" --with-colons --fingerprint --list-keys | grep -A1 '^pub:' | grep "^fpr:.*:${KEY_FINGERPRINTS[i]}:" >/dev/null; then
echo "the key for ${KEY_FILES[i]} does not have the fingerprint ${KEY_FINGERPRINTS[i]}:" \
"the source changed, or the profile is old"
return 1
fi
mkdir -p "${KEY_FILES[i]%/*}"
if [[ ${KEY_FILES[i]} != *.gpg ]]; then gpg+=(--armor); fi
"${gpg[@]}" --export "${KEY_FINGERPRINTS[i]}" >"${KEY_FILES[i]}.muster-new"
chmod 644 "${KEY_FILES[i]}.muster-new"
put "${KEY_FILES[i]}.muster-new" "${KEY_FILES[i]}"
rm -rf "$home" "$STATE/keys/${KEY_FILES[i]##*/}"
done
}
drop_expired_keys() {
local i rc=0
for i in "${!KEY_FILES[@]}"; do
if grep -A3 "${KEY_FINGERPRINTS[i]: -16}" "$1" | grep -E 'EXPKEYSIG|Expired on' >/dev/null; then
rm -f "${KEY_FILES[i]}"
echo "the key from ${KEY_URLS[i]} has expired: see packages.repositories"
rc=1
fi
done
return $rc
}
installed() {
local version='*'
if [[ $1 == */* ]]; then installed "${1%/*}" && ! apt-get -qs install "$1" | grep '^Inst' >/dev/null; return; fi
if [[ $1 == *=* ]]; then version=${1#*=}; fi
# shellcheck disable=SC2053
[[ $(dpkg-query -W -f '${db:Status-Status} ${Version}' "${1%%=*}" 2>/dev/null) == "installed "$version ]] ||
dpkg-query -W -f '${db:Status-Status}, ${Provides},\n' | grep '^installed,' | grep -F -e ", $1," -e ", $1 (" >/dev/null
}
cri_answers() { timeout 20 crictl --runtime-endpoint "unix://${CRI_SOCKET#unix://}" info >/dev/null; }
start_runtime() {
service_current "$RUNTIME_SERVICE" "$RUNTIME_CONFIG" "${RUNTIME_MORE[@]}" ||
service_renew "$RUNTIME_SERVICE" "$RUNTIME_CONFIG" "${RUNTIME_MORE[@]}"
wait_for answers || { echo "$RUNTIME runs, but does not answer on $CRI_SOCKET" && return 1; }
}
own_etcd() {
if [[ ! $(find /var/lib/etcd/. -mindepth 1 -maxdepth 1 ! -name lost+found 2>/dev/null) ]]; then commit etcd.ours; fi
}
kubectl_admin() { kubectl --kubeconfig "$ADMIN" --request-timeout 30s "$@"; }
define_step() {
case $1 in
prepare_swap)
step "switching swap off" "swapoff needs as much free memory as is swapped out: see free -m and /proc/swaps"
SWAP_LINE='^[[:space:]]*[^#[:space:]]+[[:space:]]+[^[:space:]]+[[:space:]]+swap([[:space:]]|$)'
swap_units() {
local word
for word in $(systemctl list-units --type=swap --all --no-legend) $(find /run/systemd/generator* \
/{etc,run,usr/lib,lib}/systemd/system -maxdepth 1 -name '*.swap' -printf '%f\n' 2>/dev/null); do
[[ $word == *.swap && $word != */* &&
! (-L /etc/systemd/system/$word && $(readlink "/etc/systemd/system/$word") == /dev/null) ]] && echo "$word"
done
for word in zramswap.service dphys-swapfile.service; do
if unit_exists "$word" && systemctl is-enabled --quiet "$word"; then echo "$word"; fi
done
}
mask() {
if [[ -f $1 && ! -L $1 ]]; then ln -f "$1" "$1.muster-off"; fi
ln -sfn /dev/null "$1.muster-new"
mv -fT "$1.muster-new" "$1"
}
done_already() {
[[ ! -e /proc/swaps || $(wc -l </proc/swaps) -le 1 ]] || { echo "swap is on" && return 1; }
! grep -Eqs "$SWAP_LINE" /etc/fstab && [[ -z $(swap_units) ]]
}
run_step() {
local unit
if grep -Eqs "$SWAP_LINE" /etc/fstab; then sed -E "/$SWAP_LINE/s/^/#/" /etc/fstab | atomic_write /etc/fstab "$(stat -c %a /etc/fstab)"; fi
systemctl daemon-reload
for unit in $(swap_units | sort -u); do
systemctl stop "$unit" || :
mask "/etc/systemd/system/$unit"
done
systemctl daemon-reload
if [[ -e /proc/swaps ]]; then swapoff -a; fi
}
;;
prepare_selinux)
step "setting SELinux to $SELINUX" "see getenforce and /etc/selinux/config"
SELINUX_FILE=/etc/selinux/config ENFORCE=/sys/fs/selinux/enforce
wanted() { if [[ $SELINUX == enforcing ]]; then echo 1; else echo 0; fi; }
done_already() {
if [[ $SELINUX == enforcing && ! -r $ENFORCE ]]; then say "$LABEL: this kernel runs without SELinux: nothing is enforced" && return; fi
if [[ -r $ENFORCE && $(<"$ENFORCE") != "$(wanted)" ]]; then return 1; fi
[[ ! -f $SELINUX_FILE ]] || grep -q "^SELINUX=$SELINUX\$" "$SELINUX_FILE"
}
run_step() {
if [[ -f $SELINUX_FILE ]]; then
{ grep -v '^SELINUX=' "$SELINUX_FILE" || :; echo "SELINUX=$SELINUX"; } | atomic_write "$SELINUX_FILE"
fi
if [[ -r $ENFORCE && $(<"$ENFORCE") != "$(wanted)" ]]; then setenforce "$(wanted)"; fi
}
;;
prepare_firewall)
step "switching the firewall off" "see systemctl status ${FIREWALL_SERVICES[*]}"
unwanted() { unit_exists "$1" && { systemctl is-active --quiet "$1" || [[ $(enablement "$1") == enabled ]]; }; }
done_already() {
local service
for service in "${FIREWALL_SERVICES[@]}"; do
if unwanted "$service"; then echo "$service is on" && return 1; fi
done
}
run_step() {
local service
for service in "${FIREWALL_SERVICES[@]}"; do
unwanted "$service" || continue
systemctl stop "$service"
systemctl disable "$service"
done
}
;;
prepare_time)
step "setting the clock" \
"see timedatectl and systemctl status $TIME_SERVICE: the machine must reach a time server, or have the right time in its hardware clock"
done_already() { ! unit_exists "$TIME_SERVICE" || [[ ! -e /usr/share/zoneinfo/$TIMEZONE ]] || clock_done; }
run_step() { set_clock; }
;;
prepare_packages-apt)
step "installing packages with apt" \
"the package sources must be reachable (system.proxy) and hold the versions that the spec asks for; see apt-get update, apt-cache policy"
shows '^(Get:[0-9]+|(Unpacking|Setting up) [^ ]+)' "$RUN/packages.out"
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
MARK=$STATE/packages.started
WANTED=("${PACKAGES_BASE[@]}" "${PACKAGES_RUNTIME[@]}" "${PACKAGES_KUBERNETES[@]}" "${PACKAGES_EXTRA[@]}")
held() { [[ $(dpkg-query -W -f '${db:Status-Want}' "$1" 2>/dev/null) == hold ]]; }
unlocked() {
local rc end=$((SECONDS + 2 * WAIT))
while :; do
rc=0
"$@" >"$RUN/packages.out" 2>&1 || rc=$?
cat "$RUN/packages.out"
((rc)) && grep -Eiq 'could not get lock|locked by another process' "$RUN/packages.out" && ((SECONDS < end)) || return $rc
waiting "another program that holds the lock of the package manager"
sleep "$POLL"
done
}
update() {
local flags=() rc
synchronised || flags=(-o Acquire::Check-Date=false)
unlocked apt-get -q "${flags[@]}" update && rc=0 || rc=$?
grep '^[EW]:' "$RUN/packages.out" >"$RUN/sources.out" || :
return "$rc"
}
apt_install() {
unlocked apt-get -q -y -o DPkg::Lock::Timeout="$WAIT" -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold install "$@"
}
complete() { if [[ $(dpkg --audit) ]]; then apt_install -f; fi; }
# shellcheck disable=SC2046,SC2086
renew_conffiles() {
local lost noted=$STATE/lost
lost=$(find "$MARK" $(dpkg-query -W -f '${Conffiles}\n' | cut -d' ' -f2) -empty -newercm "$MARK") || :
if [[ $lost ]]; then
commit lost "$(cat "$noted" 2>/dev/null || :; dpkg -S $lost | cut -d: -f1)"
rm $lost
fi
if [[ -e $noted ]]; then
apt_install --reinstall --allow-change-held-packages -o Dpkg::Options::=--force-confmiss $(<"$noted")
rm "$noted"
fi
}
install_missing() {
local name names=() flags=()
for name; do installed "$name" || names+=("$name"); done
if [[ ${names[*]} == *=* ]]; then flags=(--allow-downgrades --allow-change-held-packages); fi
if ((${#names[@]} == 0)); then return; fi
apt_install "${flags[@]}" "${names[@]}" || { cat "$RUN/sources.out" && return 1; }
}
done_already() {
local name
[[ ! -e $MARK ]] && keys_in_place || return
for name in "${WANTED[@]}"; do installed "$name" || { echo "$name is not installed" && return 1; }; done
for name in "${PACKAGES_HOLD[@]}"; do held "$name" || { echo "$name is not held" && return 1; }; done
}
run_step() {
if [[ -e $MARK && ! -e $RUN/packages.out ]]; then rm -rf /var/lib/apt/lists/*; fi
commit "${MARK##*/}"
unlocked dpkg --force-confdef --force-confold --configure -a || :
if installed ca-certificates && [[ ! -s /etc/ca-certificates.conf ]]; then unlocked dpkg-reconfigure ca-certificates; fi
if ! keys_in_place; then
if ! { installed ca-certificates && installed curl && installed gpg && unit_exists "$TIME_SERVICE"; }; then
update || :
complete
install_missing ca-certificates curl gpg "${PACKAGES_BASE[@]}"
fi
accept_keys
fi
update || drop_expired_keys "$RUN/packages.out"
complete
renew_conffiles
install_missing "${WANTED[@]}"
if ((${#PACKAGES_HOLD[@]})); then apt-mark hold "${PACKAGES_HOLD[@]}"; fi
sync
rm -f "$MARK"
}
;;
prepare_modules)
step "loading kernel modules" \
"the kernel of this image lacks a module: boot one that has it, name its package in packages.extra, or take it out of system.modules"
done_already() {
local module wanted=("${MODULES[@]/%nf?conntrack/$(conntrack_module)}")
if in_container; then say "$LABEL: this is a container: the modules are its host's" && return; fi
if [[ $IPVS == true ]]; then wanted+=(ip_vs ip_vs_rr ip_vs_wrr ip_vs_sh "$(conntrack_module)"); fi
for module in "${wanted[@]}"; do
module_loaded "$module" || { echo "$module is not loaded" && return 1; }
done
}
run_step() { load_modules; }
;;
prepare_sysctl)
step "applying kernel settings" "look at $SYSCTL_FILE: this kernel does not know the setting named above, or refuses its value"
done_already() { cmp -s "$SYSCTL_FILE" "$RUN/sysctl"; }
run_step() {
set_sysctl
cp "$SYSCTL_FILE" "$RUN/sysctl"
}
;;
prepare_clock)
step "setting the clock once more" \
"see timedatectl and systemctl status $TIME_SERVICE: the machine must reach a time server, or have the right time in its hardware clock"
done_already() { clock_done; }
run_step() { set_clock; }
;;
prepare_runtime-containerd)
step "starting containerd" \
"see journalctl -u $RUNTIME_SERVICE: its configuration, or the configuration that the spec merged into it, may be refused"
answers() {
if command -v crictl >/dev/null; then
cri_answers
else
timeout 20 ctr --address "${CRI_SOCKET#unix://}" plugins ls | grep -E '^io\.containerd\.grpc\.v1 +cri .* ok *$' >/dev/null
fi
}
no_tasks() {
local tasks
tasks=$("${ctr[@]}" tasks ls -q) && [[ ! $tasks ]] && return
xargs -r "${ctr[@]}" tasks rm -f <<<"$tasks"
tasks=$("${ctr[@]}" tasks ls -q) && [[ ! $tasks ]]
}
no_snapshots() {
"${ctr[@]}" snapshots --snapshotter "$1" tree | sed 's/^[ \\_]* //' | tac |
xargs -r -d '\n' "${ctr[@]}" snapshots --snapshotter "$1" rm
}
unpack_again() {
local ctr=(ctr --address "${CRI_SOCKET#unix://}" -n k8s.io) names name
systemctl stop kubelet.service || :
wait_for no_tasks || { echo "containerd does not end its containers" && return 1; }
names=$("${ctr[@]}" content ls -q)
for name in $names; do
"${ctr[@]}" content get "$name" >/dev/null || "${ctr[@]}" content rm "$name"
done
names=$("${ctr[@]}" plugins ls | awk '/^io.containerd.snapshotter.v1 .* ok *$/ { print $2 }')
for name in $names; do wait_for no_snapshots "$name"; done
systemctl start --no-block kubelet.service || :
}
done_already() { [[ -e $RUN/unpacked ]] && service_current "$RUNTIME_SERVICE" "$RUNTIME_CONFIG" && answers; }
run_step() {
if [[ ! -e $STATE/$RUNTIME_SERVICE.config ]]; then : >"$RUN/unpacked"; fi
start_runtime
if [[ ! -e $RUN/unpacked ]]; then
unpack_again
: >"$RUN/unpacked"
fi
}
;;
prepare_kubelet)
step "enabling the kubelet" "see systemctl status kubelet.service: the unit comes with the kubelet's package or with the profile"
done_already() { systemctl is-enabled --quiet kubelet.service; }
run_step() { systemctl enable kubelet.service; }
;;
prepare_pull-ahead)
step "beginning to pull container images" "see the output above: $RUN must be writable"
done_already() { [[ -e $RUN/pulling ]]; }
pull_missing() {
if [[ $RUNTIME == docker ]]; then
docker image inspect "$1" || docker --config /var/lib/kubelet pull "$1"
else
local crictl=(crictl --runtime-endpoint "unix://${CRI_SOCKET#unix://}")
"${crictl[@]}" inspecti "$1" || "${crictl[@]}" pull "$1"
fi
}
run_step() {
local image
for image in "${NEEDED_IMAGES[@]}"; do pull_missing "$image" || :; done &>/dev/null 3>&- &
: >"$RUN/pulling"
}
;;
bootstrap_control-plane)
step "founding or joining the cluster through the rendezvous" \
"see rendezvous status; journalctl -u muster-rendezvous -u kubelet; containers of kube-system. It waits for a majority of control planes"
shows "$PHASES|rendezvous: .*"
done_already() { kubeadm_done init || kubeadm_done join; }
sync_etcd() {
local synced=""
while [[ -d /proc/$1 ]]; do
if [[ ! -s /etc/kubernetes/manifests/etcd.yaml ]]; then
synced=""
elif [[ ! $synced ]]; then
sync
synced=yes
fi
sleep 0.5
done
}
restart_soon() {
mkdir -p /run/systemd/system/kubelet.service.d
printf '[Service]\nRestartSec=1\nStartLimitInterval=0\n' >/run/systemd/system/kubelet.service.d/muster.conf
}
await_store() {
if systemctl is-active --quiet muster-rendezvous.service; then POLL=0.1 WAIT=2 wait_for timeout 1 rendezvous status &>/dev/null || :; fi
}
run_step() {
local rc=0 shell=$BASHPID
restart_soon
if [[ ! -e $STATE/kubeadm.started ]]; then
keep_files
commit kubeadm.started
fi
if ! recorded init.done && ! recorded join.done; then
await_store
rendezvous init -- kubeadm init --config "$KUBEADM_INIT" --skip-token-print "${KUBEADM_FLAGS[@]}" "${INIT_FLAGS[@]}" || rc=$?
case $rc in
0) commit init.done ;;
10)
sync_etcd "$shell" &
rendezvous join -- kubeadm join --config "$KUBEADM_JOIN" "${KUBEADM_FLAGS[@]}"
commit join.done
;;
*) return "$rc" ;;
esac
fi
rm -f "$STATE/kept"
}
;;
bootstrap_cni)
step "applying the network plugin's manifests" "see kubectl --kubeconfig $ADMIN get nodes,pods -A, and the manifests: ${MANIFESTS[*]}"
others_do() { kubectl_admin get nodes -o 'jsonpath={.items[*].status.conditions[?(@.type=="Ready")].status}' | grep -w True >/dev/null; }
done_already() {
local file
if recorded init.done; then recorded cni.done; return; fi
if others_do; then return; fi
for file in "${MANIFESTS[@]}"; do kubectl_admin get -f "$file" >/dev/null || return; done
}
run_step() {
local file
for file in "${MANIFESTS[@]}"; do kubectl_admin apply "${APPLY_FLAGS[@]}" -f "$file"; done
commit cni.done
}
;;
bootstrap_token-cleanup)
step "deleting the token that kubeadm init made" "see kubectl --kubeconfig $ADMIN -n kube-system get secrets"
DESCRIPTION=$(printf %s 'muster: made by kubeadm init' | base64)
first_tokens() {
local list name description
list=$(kubectl_admin -n kube-system get secrets --field-selector type=bootstrap.kubernetes.io/token \
-o 'jsonpath={range .items[*]}{.metadata.name} {.data.description}{"\n"}{end}') || return
while read -r name description; do
if [[ $name && $description == "$DESCRIPTION" ]]; then echo "$name"; fi
done <<<"$list"
}
done_already() { recorded token-cleanup.done; }
run_step() {
local names
names=$(first_tokens)
for name in $names; do kubectl_admin -n kube-system delete secret "$name" >/dev/null; done
commit token-cleanup.done
}
;;
bootstrap_kubeconfig)
step "giving root and the spec's users a kubeconfig" "the users of the spec must exist: see getent passwd ${KUBECONFIG_USERS[*]}"
USERS=(root "${KUBECONFIG_USERS[@]}")
home_of() { getent passwd "$1" | cut -d: -f6; }
done_already() {
local user file
for user in "${USERS[@]}"; do
file=$(home_of "$user")/.kube/config
if ! cmp -s "$ADMIN" "$file" || [[ $(stat -c '%a %U' "$file") != "600 $user" ]]; then echo "$user has no kubeconfig" && return 1; fi
done
}
run_step() {
local user
for user in "${USERS[@]}"; do
HOME=$(home_of "$user") runuser -u "$user" -- bash -c 'umask 077 && mkdir -p ~/.kube && cd ~/.kube && '\
'cat >config.muster-new && sync config.muster-new && mv -fT config.muster-new config' <"$ADMIN"
done
}
;;
bootstrap_finish)
step "finishing" "see the output above: $STATE and /etc must be writable"
done_already() { [[ -e $STATE/bootstrap.done ]]; }
run_step() {
retire_cloud_init
rm -f "$STATE/layers"
commit bootstrap.done
}
;;
verify_nodes)
step "waiting for the nodes to be ready" "see journalctl -u kubelet, and kubectl get nodes,pods -A on a control plane"
missing() {
local ready node names=() sets off name wanted running
ready=$(kubectl_admin get nodes 2>/dev/null \
-o 'jsonpath={range .items[*]}{.metadata.name}={.status.conditions[?(@.type=="Ready")].status}{"\n"}{end}') ||
{ echo "the API server" && return; }
for node in "${NODES[@]}"; do
grep -Fqx "$node=True" <<<"$ready" || names+=("$node")
done
if [[ ! ${names[*]} ]]; then
off=$(grep -vc '=True$' <<<"$ready") || :
sets=$(kubectl_admin get daemonsets --all-namespaces 2>/dev/null -o 'jsonpath={range .items[*]}'\
'{.metadata.namespace}/{.metadata.name} {.status.desiredNumberScheduled} {.status.numberReady}{"\n"}{end}') ||
{ echo "the API server" && return; }
while read -r name wanted running; do
if [[ $name == kube-* ]] && ((wanted - running > off)); then names+=("$name"); fi
done <<<"$sets"
fi
echo "${names[*]}"
}
done_already() { [[ -e $RUN/ready || -z $(missing) ]]; }
run_step() {
local names
names=$(missing)
while [[ $names ]]; do
waiting "these to be ready: $names"
sleep "$POLL"
names=$(missing)
done
: >"$RUN/ready"
}
;;
verify_done)
step "finishing" "see the output above: $STATE and /etc must be writable"
if [[ -e $STATE/check.txt ]]; then LABEL+=", nginx answers on all nodes"; fi
done_already() { [[ -e $STATE/done ]]; }
run_step() {
local result
result="$NODE_NAME ($ROLE) is in cluster $CLUSTER, Kubernetes $KUBERNETES_VERSION"
if ! in_container; then result+=", $(cut -d. -f1 /proc/uptime) s after its last start"; fi
if [[ $DRY_RUN == true ]]; then
result="$NODE_NAME is prepared and joins nothing: kubernetes.dryRun is set"
if recorded init.done; then result="$NODE_NAME: the dry run of kubeadm succeeded, and changed nothing"; fi
fi
status "$result"
sync "$ISSUE" "${ISSUE%/*}" 2>/dev/null
commit "done" "$result"
say "$result"
}
;;
esac
}
STEPS=(prepare_swap prepare_selinux prepare_firewall prepare_time prepare_packages-apt prepare_modules prepare_sysctl prepare_clock prepare_runtime-containerd prepare_kubelet prepare_pull-ahead bootstrap_control-plane bootstrap_cni bootstrap_token-cleanup bootstrap_kubeconfig bootstrap_finish verify_nodes verify_done)
# shellcheck disable=SC2034
step() { TITLE=$1 ADVICE=$2 PATTERN=''; }
shows() { PATTERN=$1 OUTPUT=${2:-$log}; }
still() {
local now
while read -rt "${MUSTER_MINUTE:-60}"; (($? > 128)); do
now=$(grep -Eaos "$PATTERN" "$OUTPUT" | tail -n 1)
if [[ -e $log.waits && ! ($now && $OUTPUT -nt $log.waits) ]]; then now=$(<"$log.waits"); fi
say "$LABEL: still $TITLE ($((SECONDS - begin)) s, $(df -m --output=used "$STATE" | tr -cd 0-9) MiB on disk)${now:+: $now}"
done
}
in_step() {
(
set -eE
if [[ $1 == RUN ]]; then
failed=
trap 'rc=$? failed=$BASH_COMMAND; [[ $failed == return* ]] || echo "this failed: $failed" >&2; exit $rc' ERR
run_step
else
done_already
fi
) >>"$log" 2>&1 </dev/null 9>&- &
child=$!
if [[ $1 == RUN ]]; then tail -f -s.1 -n+1 --pid=$child "$log" 9>&- 4> >(still) & fi
local follower=$!
wait "$child"
rc=$?
child=
wait "$follower"
}
run_until_done() {
local begin=$SECONDS delay=${MUSTER_RETRY:-5} try=1
: >"$log"
in_step CHECK
if ((rc == 0)); then
say "$LABEL: nothing to do"
return
fi
tell "$LABEL" 9>&- &
while :; do
status "$LABEL: $TITLE (try $try)"
: >"$log"
in_step RUN
if ((rc == 0)); then in_step CHECK; fi
if ((rc == 0)); then break; fi
report
sleep "$delay" 9>&- &
wait $!
delay=$((delay * 2 > 300 ? 300 : delay * 2)) try=$((try + 1))
done
say "$LABEL: done ($((SECONDS - begin)) s)"
}
run_steps() {
local name number=0 labels=()
child="" rc=0
trap 'kill ${child:+"$child"} 2>/dev/null; exit 143' TERM INT
for name in "${STEPS[@]}"; do
if [[ $name == "$1"* ]]; then labels+=("$name"); fi
done
for name in "${labels[@]}"; do
LABEL="${1:-image} $((++number))/${#labels[@]} ${name#*_}" log=$RUN/${name/_/-}.log
define_step "$name"
run_until_done
done
}
set -o pipefail
export LC_ALL=C
phase=${1:?say which phase: modules, prepare, bootstrap, verify or reset}
load_conf /etc/muster/node.conf || exit
case $phase in
modules)
[[ -e $STATE/bootstrap.done ]] || sync
load_modules
rc=$?
if [[ $SYSCTL_FILE ]]; then set_sysctl || rc=1; fi
exit $rc
;;
reset)
undo_kubeadm
exit
;;
prepare | bootstrap | verify) ;;
*) echo "there is no phase $phase" >&2 && exit 2 ;;
esac
[[ -e $STATE/done || -e $STATE/bootstrap.done && $phase != verify ]] && exit 0
mkdir -p "$STATE" "$RUN" && chmod 0700 "$RUN" || exit
exec 3>&1 9>"$RUN/$phase.lock"
flock 9
# shellcheck disable=SC2154
report() {
local line
say "$LABEL: FAILED at try $try (exit $rc): $TITLE"
tail -n 5 "$log" | tr -cd '\n -~' | while IFS= read -r line; do say "  | $line"; done
say "  what to do: $ADVICE"
say "  tried again in $delay s; the whole output: $log"
status "$LABEL: failed: $TITLE. What to do: $ADVICE"
tell "$LABEL" "$TITLE: $(tail -n 1 "$log"); what to do: $ADVICE" 9>&- &
}
run_steps "$phase"
[[ -e $STATE/done ]] || status "$phase: finished"
