# shellcheck shell=bash
# Proves that the owner's firewall rules let the cluster work. The rules that stay after the first boot are copied to the
# network namespace of packets.sh, where they get the cluster's traffic.

keeps_firewall() { [[ ! $FIREWALL_MANAGER ]] && ((${#FIREWALL_SERVICES[@]} == 0)); }

# is_replaced UNIT: checks whether the first boot stops this firewall, or opens the cluster's ports in it.
is_replaced() {
  if is_among "$1" "${UNITS_OFF[@]}" "${UNITS_MASKED[@]}" "${UNITS_DISABLED[@]}"; then return 0; fi
  ! keeps_firewall && is_among "$1" "${KNOWN_FIREWALLS[@]}"
}

firewall_runs() { if [[ $1 == ufw.service ]]; then ufw_is_active; else systemctl is-active --quiet "$1"; fi; }

loses_its_rules() { is_replaced "$1" && firewall_runs "$1"; }

# starts_later UNIT: checks whether a firewall is off, and will start at the next boot, or because an earlier script has
# disabled it. The unit of ufw is enabled even if ufw is not.
starts_later() {
  if ! is_among "$1" "${KNOWN_FIREWALLS[@]}" || is_replaced "$1" || firewall_runs "$1"; then return 1; fi
  if [[ $1 == ufw.service ]]; then in_ledger "disabled ufw"; else is_on "$1" || in_ledger "stopped $1"; fi
}

# iptables_programs: prints one program for each IP version and backend. nftables.service flushes the backend nft too.
iptables_programs() {
  local name
  for name in iptables ip6tables; do
    if loses_its_rules "$name.service"; then continue; fi
    if ! command -v "$name-legacy-save" >/dev/null && ! command -v "$name-nft-save" >/dev/null; then echo "$name"; fi
    echo "$name-legacy"
    loses_its_rules nftables.service || echo "$name-nft"
  done
}

# lasting_iptables_rules PROGRAM: prints the rules without those that the first boot removes.
lasting_iptables_rules() {
  local rules pattern filter='/^\*filter/,/^COMMIT/' opened='s/^(:(INPUT|OUTPUT|FORWARD)) DROP/\1 ACCEPT/'
  rules=$("$1-save" 2>/dev/null) || return 0 # the machine or its kernel may lack it
  if [[ $rules == *$'\n:INPUT_ZONES '* ]] && loses_its_rules firewalld.service; then return 0; fi
  if [[ $rules == *$'\n:ufw'* ]] && loses_its_rules ufw.service; then rules=$(sed -E "/^-A ufw6?-/d; $filter$opened" <<<"$rules"); fi
  pattern=^$(refusing "$(sed -n "${filter}p" <<<"$rules")")
  if [[ $REMOVES_RULES == true && $(saved_rule_files "$pattern") ]]; then
    rules=$(sed -E "$filter{/$pattern/{/^-A/d; $opened}}" <<<"$rules")
  fi
  sed '/^#/d; /^$/d' <<<"$rules"
}

# belongs_to_iptables FAMILY TABLE: nft cannot print all rules of iptables-nft, nor iptables-nft all rules of nft.
belongs_to_iptables() {
  local rules
  rules=$("$1tables-nft-save" 2>/dev/null) && [[ $'\n'$rules == *$'\n*'"$2"$'\n'* && $rules != *"# Table \`$2'"* ]]
}

# lasting_nft_tables: prints "FAMILY NAME" for each table that stays. Muster's table is from an earlier script.
lasting_nft_tables() {
  local family name
  if loses_its_rules nftables.service; then return; fi
  while read -r _ family name; do
    if [[ $name == muster ]] || { [[ $name == firewalld* ]] && loses_its_rules firewalld.service; }; then continue; fi
    belongs_to_iptables "$family" "$name" || echo "$family $name"
  done < <(nft list tables 2>/dev/null || :)
}

has_lasting_rules() {
  local program
  for program in $(iptables_programs); do
    if [[ $(lasting_iptables_rules "$program") ]]; then return 0; fi
  done
  [[ $(lasting_nft_tables) ]] || starts_later nftables.service
}

copy_rules() {
  local program rules family name
  if starts_later nftables.service; then
    in_namespace node nft -f "$(systemctl show -p ExecStart nftables.service | sed -nE 's/.* -f ([^ ]+) .*/\1/p')"
  fi
  if rules=$(ipset save 2>/dev/null); then in_namespace node ipset restore <<<"$rules"; fi
  for program in $(iptables_programs); do
    rules=$(lasting_iptables_rules "$program")
    if [[ $rules ]]; then in_namespace node "$program-restore" <<<"$rules"; fi
  done
  while read -r family name; do
    # A table with an owner, such as firewalld's, would vanish when nft exits.
    rules=$(nft list table "$family" "$name" | sed '/^\s*flags owner/d')
    printf '%s\n' "table $family $name" "delete table $family $name" "$rules" | in_namespace node nft -f -
  done < <(lasting_nft_tables)
}

# add_cni_rules: CNI plugins accept their pods' packets in iptables' chain FORWARD, whose policy Docker and ufw set to DROP.
add_cni_rules() {
  local program
  for program in $(iptables_programs); do
    if [[ $(lasting_iptables_rules "$program") != *$'\n:FORWARD '* ]]; then continue; fi
    in_namespace node "$program" "$CNI_FORWARD_OPTION" FORWARD -i "$POD_NIC" -j ACCEPT
  done
}

blocked_traffic() {
  trap delete_namespaces EXIT
  create_namespaces
  copy_rules
  add_cni_rules
  send_needed_traffic
}

check_unloaded_firewalls() {
  local unit
  for unit in "${KNOWN_FIREWALLS[@]}"; do
    if [[ $unit == nftables.service ]] || ! starts_later "$unit"; then continue; fi
    refuse "${unit%.service} is off, and would start later with rules that cannot be tested now." \
      "Start it and run the script again, or set system.firewall to ports or disabled"
  done
  if firewall_runs firewalld.service && ! is_replaced firewalld.service; then
    command -v nft >/dev/null || refuse "this script needs the program nft to test the rules of firewalld: install the package nftables"
  fi
}

check_firewall() {
  local output rc fix="system.firewall does not remove these rules, so change them to allow this traffic"
  check_unloaded_firewalls
  has_lasting_rules || return 0
  set +e
  output=$(set -e && blocked_traffic 2>&1 </dev/null) # bash would ignore set -e in a condition
  rc=$?
  set -e
  ((rc == 0)) || refuse "a copy of this machine's firewall rules cannot be tested: $output"$'\n'"Fix that, or unload" \
    "these rules until the script has finished, and then test the cluster with gen status -check -pods"
  output=$(sed -n 's/^blocked /  - /p' <<<"$output")
  if [[ ! $output ]]; then return; fi
  printf '%s\n' "This machine's firewall blocks traffic that the cluster needs:" "$output"
  if keeps_firewall; then fix="Set system.firewall to ports to replace ufw, firewalld or nftables.service; or allow this traffic"; fi
  refuse "the firewall would block the cluster. $fix for all nodes and the whole pod subnet"
}
