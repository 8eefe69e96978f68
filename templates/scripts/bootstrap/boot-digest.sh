# shellcheck shell=bash
step "noting the boot config on the Node" "see the output above: $STATE must be writable"

# gen status compares the digest with the spec's, and so finds machines that have joined from an outdated boot config.
# BootDigest in internal/plan computes the same, and says why parts are left out.
boot_digest() { digested "$1" | LC_ALL=C sort | sha256sum | cut -c1-8; }

digested() {
  local value key
  for key in KUBERNETES_VERSION PACKAGES_EXTRA MODULES TIMEZONE OFFLOAD FIREWALL_PORTS DOWNLOAD_{PATHS,SHA256} IMAGE_SHA256; do
    value="${key}[*]"
    printf '%s %s\n' "${!value}" "$key"
  done
  while IFS= read -r key; do
    value=${key%% *} key=${key#* }
    case $key in
    /etc/muster/patches/README) continue ;;
    /etc/muster/kubeadm-join.yaml | /etc/muster/patches/* | /etc/muster/time/* | /etc/sudoers.d/*) ;;
    '' | conf | *muster* | *keepalived* | /run/* | /tmp/* | */authorized_keys | /etc/ssh/sshd_config) continue ;;
    /etc/hosts | /etc/hostname | /etc/resolv.conf | /etc/fstab | /etc/apt/sources.list | /etc/apt/*.sources) continue ;;
    /etc/systemd/network* | /etc/NetworkManager/* | /etc/netplan/* | /etc/network/* | /etc/sysconfig/network-scripts/*) continue ;;
    esac
    if [[ $key == /* ]]; then value=${value%%:*}; fi
    printf '%s %s\n' "$value" "$key"
  done <"$1"
}

done_already() { [[ ! -e $STATE/record ]] || recorded boot-digest.done; }

on_node() {
  timeout 30 kubectl --kubeconfig /etc/kubernetes/kubelet.conf --cache-dir "$RUN/kubelet-cache" --request-timeout 10s \
    "$1" node "$NODE_NAME" "${@:2}"
}

# annotate DIGEST: a Node that a restore has brought back has the labels and taints of an earlier machine. Their names stay,
# so that gen apply can tell them from those set by hand.
annotate() {
  local earlier names
  earlier=$(on_node get -o 'jsonpath={.metadata.annotations.muster-first-boot}') || return
  names=${earlier:-${RECORD_MARKS[*]}}
  on_node annotate --overwrite ${names:+"muster-first-boot=$names"} "muster-boot-config=$1"
}

# The machine works without the annotation, so the first boot does not wait for it.
run_step() {
  local digest
  digest=$(boot_digest "$STATE/record")
  WAIT=$((WAIT / 15)) wait_for annotate "$digest" ||
    say "$LABEL: the Node got no annotation, so gen status cannot tell whether this boot config is outdated"
  commit boot-digest.done
}
