# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
# For the steps of gen remove, which run on the machine that leaves.

# held_off UNIT: prints the drop-in that keeps a unit from starting, whatever wants it.
held_off() { echo "/etc/systemd/system/$1.d/zz-muster-removed.conf"; }

# read_node: sets $uid to that of the Node with this machine's name, which is empty if there is none. It asks the other
# control planes first, because this machine's own API server stops with its member of etcd.
read_node() {
  local server
  for server in "${servers[@]}" ""; do
    if uid=$(as_node ${server:+--server "https://$server"} get node "$node" --ignore-not-found -o 'jsonpath={.metadata.uid}'); then
      return
    fi
  done
  return 1
}

# has_left_etcd: one of two members that stops before it is removed takes the quorum with it.
has_left_etcd() {
  local server port members
  if [[ ! -e $PODS/etcd.yaml ]]; then return; fi
  port=$(flag_in etcd advertise-client-urls | sed 's/,.*//; s/.*://')
  for server in "${servers[@]}"; do
    members=$(etcd_says "https://${server%:*}:$port" /v3/cluster/member/list -d '{}' 2>/dev/null) || continue
    if [[ $members == *'"members"'* && $members != *"\"name\":\"$node\""* ]]; then return; fi
  done
  return 1
}

# is_dropped: checks that the cluster has forgotten this machine, or has another one with its name.
is_dropped() {
  local uid
  read_node || return
  if [[ $uid ]]; then [[ $uid != "$node_uid" ]]; else has_left_etcd; fi
}

# stop_for_good: call it only after is_dropped. A wipe needs that proof on the disk, because it deletes the means to ask again.
stop_for_good() {
  local unit
  if [[ " ${steps[*]} " == *" apply_wipe "* ]]; then commit apply/job/dropped; fi
  for unit in "${retired_units[@]}"; do systemctl stop "$unit" 2>/dev/null || :; done
  end_containers
}
