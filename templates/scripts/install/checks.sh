# shellcheck shell=bash
# Proves that this is the node's machine, and that it belongs to no cluster. These refusals have no override.

check_tools() {
  local program
  [[ -d /run/systemd/system ]] || refuse "this machine has not booted with systemd"
  for program in awk base64 find flock getent gzip ip runuser ss systemctl useradd; do
    command -v "$program" >/dev/null || refuse "this script needs the program $program: install its package"
  done
}

check_addresses() {
  local address own
  for address in "${ADDRESSES[@]}"; do
    if [[ $(ip -o address show to "$address") ]]; then continue; fi
    own=$(ip -o address show scope global | awk '{ sub("/.*", "", $4); printf "%s%s", comma, $4; comma = ", " }')
    refuse "this file is for $NODE_NAME at $address, but $(uname -n) has ${own:-no IP address}." \
      "Copy the file to the right machine, or correct the node's address in the spec"
  done
}

check_system() {
  local other architecture
  grep -qs '^ID=' /etc/os-release || refuse "/etc/os-release does not say which OS this machine has"
  other=$(other_system)
  [[ ! $other ]] || refuse "$other. Set the node's profile, or install that OS"
  architecture=$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')
  [[ $architecture == "$NODE_ARCHITECTURE" ]] ||
    refuse "this file is for $NODE_ARCHITECTURE, and this machine is $architecture. Set the node's architecture"
}

# check_ipv6: a dual-stack node forwards IPv6 packets, and needs a route that it keeps without a change of its network.
check_ipv6() {
  local routes nic
  if [[ ${FILE_PATHS[*]} != */node-addresses.sh* ]]; then return; fi
  routes=$(ip -6 route show default) || refuse "the cluster is dual-stack, and this machine has no IPv6. Configure IPv6 first"
  # Without a route, node-addresses.sh would switch the connection to router advertisements.
  if [[ ! $routes ]] && systemctl is-active --quiet NetworkManager.service; then
    refuse "the cluster is dual-stack, and this machine has no IPv6 default route. Configure IPv6 in NetworkManager first"
  fi
  while read -r nic; do
    [[ $(<"/proc/sys/net/ipv6/conf/$nic/accept_ra") != 1 ]] ||
      refuse "$nic would lose its IPv6 route when the node forwards packets. Set its accept_ra to 2 permanently, or use a static route"
  done < <(sed -n 's/.* dev \([^ ]*\) .*proto ra .*/\1/p' <<<"$routes")
}

check_cloud_init() {
  local jobs
  jobs=$(systemctl list-jobs --no-legend --full) || refuse "systemd does not say whether cloud-init is running"
  [[ ! $jobs =~ cloud-(init|config|final) ]] || refuse "cloud-init is still running. Wait for it with: cloud-init status --wait"
}

# identity: the CA of the rendezvous tells two clusters with the same name apart.
identity() {
  local ca
  if ca=$(index_of /etc/muster/rendezvous/ca.crt); then ca=${FILE_DIGESTS[ca]}; fi
  echo "$NODE_NAME $CLUSTER $ca"
}

was_delivered() { [[ -e $INSTALL/identity ]]; }

# was_wiped: gen remove -wipe has deleted the files of an earlier cluster. The record has the ID of that boot.
was_wiped() { [[ -e $STATE/wiped ]]; }

# has_joined: checks whether kubeadm has succeeded. The rendezvous' agent and a worker's kubelet know that before the steps.
has_joined() {
  [[ -e $STATE/init.done || -e $STATE/join.done ]] || joined 2>/dev/null ||
    grep -Eqs '"(initDone|joinRan)": *true' "$STATE/rendezvous.agent/state.json"
}

# has_unfinished_kubeadm: checks whether kubeadm of an earlier delivery has failed or still runs. The steps undo such a run.
has_unfinished_kubeadm() { was_delivered && [[ -e $STATE/kept ]]; }

check_owner() {
  local earlier_name earlier_cluster
  if ! was_wiped && compgen -G "$(held_off '*')" >/dev/null; then
    refuse "gen remove has retired this machine. Reinstall its OS to use it again"
  fi
  if was_wiped && recorded wiped "$(</proc/sys/kernel/random/boot_id)"; then
    refuse "this machine still has the network rules and interfaces of the cluster that has wiped it. Reboot it first"
  fi
  if ! was_delivered; then
    [[ ! -e /etc/muster/node.conf ]] || refuse "this machine has booted from a boot config. Use gen apply, or reinstall its OS"
    return
  fi
  if [[ $(<"$INSTALL/identity") == "$(identity)" ]]; then return; fi
  read -r earlier_name earlier_cluster _ <"$INSTALL/identity"
  if [[ "$earlier_name $earlier_cluster" == "$NODE_NAME $CLUSTER" ]]; then
    refuse "this machine is in a cluster $CLUSTER with other secrets. Render with that cluster.secrets, or reinstall the OS"
  fi
  refuse "this machine is $earlier_name of the cluster $earlier_cluster. Reinstall its OS to give it another name or cluster"
}

# check_not_reset: kubeadm reset leaves the marks of the steps, which would therefore not run again.
check_not_reset() {
  if has_joined && [[ ! -e /etc/kubernetes/kubelet.conf ]]; then
    refuse "this machine was reset after it had joined the cluster: /etc/kubernetes/kubelet.conf is gone. Reinstall its OS"
  fi
}

# is_finished: checks that an earlier run of this very file has done all its work.
is_finished() {
  recorded install/checksum "$CHECKSUM" || return
  has_joined || systemctl is-enabled --quiet "$START"
}

# kubernetes_traces: prints files and processes of any Kubernetes. It fails if it cannot read a directory.
kubernetes_traces() {
  local path paths=(/etc/kubernetes/{admin,kubelet,bootstrap-kubelet}.conf /var/lib/kubelet/config.yaml /var/lib/etcd
    /{etc,var/lib}/{rancher,k0s} /var/snap/{microk8s,k8s})
  # After an earlier delivery or a wipe, these directories may have the spec's own files.
  if ! was_delivered && ! was_wiped; then paths+=(/etc/kubernetes /var/lib/kubelet /etc/cni/net.d); fi
  for path in "${paths[@]}"; do
    if [[ ! -e $path ]]; then continue; fi
    find -H "$path" ! -type d ! -name .kubelet-keep ! -path '/etc/cni/*podman*' ! -path '/etc/cni/*nerdctl*' ! -path '/etc/cni/*crio*' \
      ! -path '/etc/cni/*.lock' -print -quit || return
  done
  { cat /proc/[0-9]*/comm 2>/dev/null || :; } | sed -nE 's/^(etcd|kube-apiserver|kube-proxy|kubelite|k3s.*|rke2|k0s)$/the process &/p'
  # A kubelet that is only installed restarts all the time, and never listens.
  listeners | sed -n 's/.* kubelet$/the process kubelet/p'
}

check_no_kubernetes() {
  local traces
  if has_joined; then
    refuse "this machine has joined the cluster, with another version of this file. Use gen apply to change a node"
  fi
  if has_unfinished_kubeadm; then return; fi
  traces=$(kubernetes_traces | sort -u) || refuse "the search for traces of Kubernetes has failed"
  [[ ! $traces ]] || refuse "this machine is or was in a Kubernetes cluster: it has ${traces//$'\n'/, }. Reinstall its OS"
}

check_files() {
  local i parent
  for i in "${!FILE_PATHS[@]}"; do
    [[ ! -d ${FILE_PATHS[i]} ]] || refuse "${FILE_PATHS[i]} is a directory, and the spec has a file there. Move one of them"
    parent=${FILE_PATHS[i]%/*}
    while [[ $parent && ! -e $parent ]]; do parent=${parent%/*}; done
    [[ -d $parent/ ]] || in_ledger "file $parent" || refuse "$parent is a file, and the spec has a directory there. Move one of them"
  done
}
