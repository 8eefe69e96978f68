# shellcheck shell=bash
# For the steps of control planes.

# own_etcd: notes that etcd's folder is empty before kubeadm runs. Data that are there after a power cut are then from
# the interrupted run, and may be deleted. If the folder is a disk of its own, it may have lost+found. A folder that
# cannot be read is not empty, so find's complaint counts as its contents.
own_etcd() {
  if [[ (! -e /var/lib/etcd && ! -L /var/lib/etcd) ||
    ! $(find /var/lib/etcd/. -mindepth 1 -maxdepth 1 ! -name lost+found 2>&1) ]]; then
    commit etcd.ours
  fi
}

kubectl_admin() { kubectl --kubeconfig "$ADMIN" --request-timeout 30s "$@"; }

readiness() { kubectl_admin get nodes -o 'jsonpath={.items[*].status.conditions[?(@.type=="Ready")].status}'; }

# somebody_ready: checks whether any node is Ready.
somebody_ready() { [[ $(readiness) == *True* ]]; }

# has_network: checks that this machine has joined a cluster whose pod network works. People may have upgraded that
# network since, so the spec's must not replace it. If the API server does not answer, the step fails.
has_network() {
  local states
  if recorded init.done; then return 1; fi
  states=$(readiness) || exit
  [[ $states == *True* ]]
}
