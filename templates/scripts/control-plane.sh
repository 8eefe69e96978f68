# shellcheck shell=bash
# For the steps of control planes.

# own_etcd: notes that etcd's folder is empty before kubeadm runs. Data that are there after a power cut are then from
# the interrupted run, and may be deleted. If the folder is a disk of its own, it may have lost+found.
own_etcd() {
  if [[ ! $(find /var/lib/etcd/. -mindepth 1 -maxdepth 1 ! -name lost+found 2>/dev/null) ]]; then commit etcd.ours; fi
}

kubectl_admin() { kubectl --kubeconfig "$ADMIN" --request-timeout 30s "$@"; }
