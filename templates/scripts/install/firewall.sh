# shellcheck shell=bash
# Without system.firewall, Muster leaves the owner's firewall alone. An active one would block the cluster.

# firewall_will_run UNIT: a corrected script starts a firewall again that the earlier one has disabled.
firewall_will_run() {
  if [[ $1 == ufw.service ]]; then # this unit is enabled even if ufw is not
    ufw_is_active || in_ledger "disabled ufw"
  else
    is_on "$1" || in_ledger "stopped $1"
  fi
}

# iptables_refuses_input: Docker and kube-proxy also have rules, but none that refuses all incoming packets.
iptables_refuses_input() {
  local program rules
  for program in ip{,6}tables{,-legacy,-nft}; do
    rules=$("$program-save" 2>/dev/null | sed -n '/^\*filter/,/^COMMIT/{/^\(:\|-A \)FORWARD /!p}') || continue
    rules=${rules// ! -i lo / } # all NICs
    if grep -Eq "^$(refusing "$rules")" <<<"$rules"; then return 0; fi
  done
  return 1
}

# nftables_refuses_input: the owner may load a table without nftables.service. Muster's table is from an earlier script.
nftables_refuses_input() {
  [[ $(nft list chains 2>/dev/null | sed '/^table inet muster {/,/^}/d' | grep 'hook input') == *"policy drop"* ]]
}

# owners_firewall: prints the name of an active firewall, if there is one.
owners_firewall() {
  local unit
  for unit in "${UNEXPECTED_FIREWALLS[@]}"; do
    if firewall_will_run "$unit"; then echo "${unit%.service}" && return; fi
  done
  if iptables_refuses_input; then echo iptables && return; fi
  if nftables_refuses_input; then echo nftables; fi
}

check_firewall() {
  local name
  if ((${#UNEXPECTED_FIREWALLS[@]} == 0)); then return; fi
  name=$(owners_firewall)
  [[ ! $name ]] || refuse "this machine has its own firewall, $name, which may block the cluster." \
    "Set system.firewall to ports, to allow only SSH and the cluster's ports; or to keep, if you open the cluster's ports yourself." \
    "With ports, rules that you load manually or with a script stay active, so remove them after the installation"
}
