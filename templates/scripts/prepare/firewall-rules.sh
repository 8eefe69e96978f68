# shellcheck shell=bash
step "removing the image's iptables rules that refuse all traffic" "see iptables-save; system.firewall: keep leaves the rules as they are"

# Stopping the service that has loaded such rules would not remove them, and its other rules must stay: Oracle Cloud's
# protect the boot volume. So these rules are taken out of the kernel, and out of the files in which they are saved.
FILTER_TABLE='/^\*filter/,/^COMMIT/' RULE_OFF='# Muster, system.firewall: '

# refusing RULES: prints a pattern for the policies and rules that refuse incoming or forwarded packets, whatever their
# address, interface or port is. A jump to a chain with such a rule counts too.
refusing() {
  local chains targets='DROP|REJECT'
  local all='( +(-[pm] (tcp|udp)|-m (state|conntrack) --(ct)?state [A-Z,]*NEW[A-Z,]*|-m comment --comment ("([^"\\]|\\.)*"|\S+)))* +-[jg]'
  chains=$(sed -nE "s/^-A ([-_[:alnum:]]+)$all ($targets)( .*)?$/|\1/p" <<<"$1" | tr -d '\n')
  printf %s "(:(INPUT|FORWARD) DROP|(\[[0-9:]+\] )?-A (INPUT|FORWARD)$all ($targets$chains))(\s|$)"
}

# saved_rule_files PATTERN: prints the iptables-save files that have such a line. Most machines lack two of the directories.
saved_rule_files() {
  local file
  while read -r file; do
    if grep -Eq "$1" "$file"; then echo "$file"; fi
  done < <(grep -rlIs --exclude='*.muster-new' '^\*filter' /etc /var/lib/ip{,6}tables || :)
}

# remove_rules PROGRAM: the files come first, because the next boot loads them after a power cut.
remove_rules() {
  local rules pattern file text files=()
  rules=$("$1-save" 2>/dev/null) || return 0 # the image or its kernel may lack it
  [[ $rules =~ DROP|REJECT ]] || return 0
  rules=$(sed -n "${FILTER_TABLE}p" <<<"$rules")
  pattern=$(refusing "$rules")
  rules=$(grep -E "^$pattern" <<<"$rules") || return 0
  while read -r file; do
    files+=("$file")
    text=$(sed -E "$FILTER_TABLE{/^$pattern/{s/^/$RULE_OFF/; s/.* (:\w+) DROP.*/&\n\1 ACCEPT [0:0]/}}" "$file")
    atomic_write "$file" "$(stat -c %a "$file")" <<<"$text"
  done < <(saved_rule_files "^($RULE_OFF)?$pattern")
  if ((${#files[@]})); then
    printf '%s\n' '*filter' "$(sed -E 's/^-A/-D/; s/^:(\w+).*/-P \1 ACCEPT/' <<<"$rules")" COMMIT | "$1-restore" --noflush
    say "$LABEL: removed from $1 and ${files[*]}: ${rules//$'\n'/; }"
  elif grep -qv '^:FORWARD' <<<"$rules"; then # Docker sets that policy, and CNI plugins expect it
    say "$LABEL: warning: these rules of $1 may block the cluster, and stay because no saved file has them: ${rules//$'\n'/; }"
  fi
}

# It runs once, so that it leaves the rules of commands alone, also if one of them reboots the machine.
done_already() { recorded firewall-rules; }

run_step() {
  local program
  for program in ip{,6}tables{,-legacy,-nft}; do remove_rules "$program"; done
  commit firewall-rules
}
