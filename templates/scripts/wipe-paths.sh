# shellcheck shell=bash
# Finds what gen remove -wipe deletes. The plan and the job both use it. Nothing here writes.
#
# A directory such as /var/lib/etcd or /var/lib/kubelet may be on a disk that has other data too. So each path is a name
# that Kubernetes or Muster writes there, and never the directory itself.

# read_mount_points: sets MOUNTED and KUBELET_DIR. It fails without a table, because mounts would look like directories.
read_mount_points() {
  local table line root
  table=$(findmnt -rno TARGET) && [[ $table ]] || return
  MOUNTED=()
  while IFS= read -r line; do
    printf -v line %b "$line"
    MOUNTED+=("$line")
  done <<<"$table"
  root=$(grep -ohs -e '--root-dir=[^ "]*' "$KUBELET_FLAGS" | tail -n 1 | cut -d= -f2-) || :
  KUBELET_DIR=$(realpath -m "${root:-/var/lib/kubelet}")
}

is_mounted() {
  local point
  for point in "${MOUNTED[@]}"; do
    if [[ $point == "$1" ]]; then return 0; fi
  done
  return 1
}

is_pod_volume() { [[ $1 == "$KUBELET_DIR"/pods/*/* || $1 == "$KUBELET_DIR"/plugins/kubernetes.io/* ]]; }

# existing PATH...: prints those that exist, with the links in their directories resolved. Users control their homes, so
# a path with a line break is left out.
existing() {
  local path directory
  for path; do
    if [[ $path != /*/* || (! -e $path && ! -L $path) ]]; then continue; fi
    directory=$(realpath -e -- "${path%/*}") || continue
    if [[ $directory -ef ${path%/*} && $directory$path != *$'\n'* ]]; then echo "${directory%/}/${path##*/}"; fi
  done
}

kubernetes_paths() {
  local pki=${CERTIFICATES_DIR%/}
  existing /etc/kubernetes/{*.conf,manifests,pki,tmp} /etc/kubernetes-encryption/config.yaml
  if [[ $pki != /etc/kubernetes/pki || -L $pki ]] || is_mounted "$(realpath -m "$pki")"; then
    existing "$pki"/{ca,apiserver,apiserver-{etcd,kubelet}-client,front-proxy-{ca,client}}.{crt,key} "$pki"/{sa.key,sa.pub,etcd}
  fi
  if [[ -e $PODS/kube-apiserver.yaml ]]; then existing "$(flag_in kube-apiserver encryption-provider-config)"; fi
  if [[ -e $PODS/etcd.yaml ]]; then
    existing "$(flag_in etcd data-dir)/member"
    if [[ $(flag_in etcd wal-dir) ]]; then existing "$(flag_in etcd wal-dir)"/{*-*.wal,[01].tmp}; fi
  fi
  existing "$KUBELET_DIR"/{pods,plugins,plugins_registry,pod-resources,checkpoints,image_manager,*_state} \
    /var/lib/kubelet/{pki,device-plugins,config.yaml,instance-config.yaml,config.json,kubeadm-flags.env}
}

# cni_paths: a CNI plugin may keep a token next to its configuration. Podman, nerdctl and CRI-O use the same directories.
cni_paths() {
  local path
  for path in /etc/cni/net.d/*; do
    if [[ ! ${path##*/} =~ podman|nerdctl|crio ]]; then existing "$path"; fi
  done
  existing /var/lib/cni/{flannel,networks/{cbr0,k8s-pod-network}} /var/lib/calico
}

# muster_paths: the files stay that the OS still needs, such as the firewall's rules. So do the copies of the owner's
# files, and the records that the first boot of an image keeps too.
muster_paths() {
  local path
  existing /etc/muster/{node.conf,rendezvous,kubeadm-*,manifests,patches,fetch.*,install} \
    /etc/systemd/system/{muster.target,muster-{modules,nics,prepare,bootstrap,verify,rendezvous}.service} \
    /etc/systemd/system/{muster-{backup,renew-certificates}.{service,timer},muster-{modules,prepare}.service.d} \
    /etc/systemd/system/kubelet.service.d/[0-9][0-9]-muster-*.conf
  for path in "$STATE"/*; do
    case ${path##*/} in
    apply) existing "$path"/{staged,written,formatting} ;;
    install) existing "$path"/{identity,checksum,edited/etc/muster} ;;
    originals | image-sources | binaries | baked | keys | grow-root.sh | root-disk | root-partition | lost+found | wiped) ;;
    *) existing "$path" ;;
    esac
  done
}

# boot_config_paths: a seed that is mounted is not on the disk.
boot_config_paths() {
  local seed
  existing /var/lib/cloud/instances/*/{*.txt*,obj.pkl,boothooks,scripts} \
    /run/cloud-init/{instance-data-sensitive,combined-cloud-config}.json \
    /{oem,usr/share/oem,boot/ignition}/config.ign /run/ignition.json /var/lib/waagent/{ovf-env.xml,CustomData}
  for seed in /var/lib/cloud/seed/*; do
    if [[ ! -L $seed ]] && ! is_mounted "$(realpath -m "$seed")"; then existing "$seed/user-data"; fi
  done
}

list_homes() { grep -hs '^[^#+-]' /etc/passwd /usr/share/baselayout/passwd | cut -d: -f6; }

# home_kubeconfigs own|merged: prints the kubeconfigs that have this cluster's CA. A merged one has other clusters too.
home_kubeconfigs() {
  local ca home file kind
  ca=$(sed -n 's/^ *certificate-authority-data: *//p' /etc/kubernetes/kubelet.conf 2>/dev/null) || :
  if [[ ! $ca ]]; then return 0; fi
  while IFS= read -r home; do
    for file in "$home"/.kube/config{,.muster-new,.~*~}; do
      if [[ ! -f $file ]] || ! grep -qsF -- "$ca" "$file"; then continue; fi
      kind=own
      if (($(grep -aoE '(^|[ {,"])server"?:' "$file" | wc -l) > $(grep -aoF -- "$ca" "$file" | wc -l))); then kind=merged; fi
      if [[ $kind == "$1" ]]; then existing "$file"; fi
    done
  done < <(list_homes)
}

# home_paths: prints this cluster's kubeconfigs, and the copies of install.sh that a refused run has left.
home_paths() {
  local home file
  home_kubeconfigs own
  while IFS= read -r home; do
    file=$home/install.sh
    if [[ -f $file ]] && grep -qs '^# This script makes an installed machine the Kubernetes node' "$file"; then existing "$file"; fi
  done < <(list_homes)
}

# wiped_paths: prints all paths, one on each line. It needs read_mount_points.
wiped_paths() { { kubernetes_paths; cni_paths; muster_paths; boot_config_paths; home_paths; } | sort -u; }

# spared_paths: prints the mounts and the links among the paths on standard input, which the wipe does not follow.
spared_paths() {
  local path point
  while IFS= read -r path; do
    if [[ -L $path ]]; then realpath -m -- "$path"; fi
    for point in "${MOUNTED[@]}"; do
      if [[ $point/ == "$path"/* ]] && ! is_pod_volume "$point"; then echo "$point"; fi
    done
  done | sort -u
}

# plan_wipe: is the call of gen remove -wipe.
plan_wipe() {
  local found
  read_mount_points
  found=$(wiped_paths)
  answer wiped echo "$found"
  answer spared echo "$(spared_paths <<<"$found")"
  answer merged echo "$(home_kubeconfigs merged | sort -u)"
}
