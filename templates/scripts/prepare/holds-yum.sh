# shellcheck shell=bash
step "holding packages" "see the output above, and exclude in /etc/dnf/dnf.conf or /etc/yum.conf"

# A package is held by exclude in [main], which covers all sources and needs no plugin. run_yum ignores it.
YUM_CONFIG=/etc/dnf/dnf.conf
if [[ ! -e $YUM_CONFIG ]]; then YUM_CONFIG=/etc/yum.conf; fi

# pinned_names: only rpm knows whether the digits in gcc-toolset-13 are a version or a part of the name.
# shellcheck disable=SC2053 # the right sides are patterns
pinned_names() {
  local name epoch version release arch written form
  while read -r _ name epoch version release arch; do
    for written in "${PACKAGES_PINNED[@]}"; do
      if [[ $name == $written || $name.$arch == $written ]]; then continue; fi
      for form in "$name-"{,"$epoch:"}"$version"{,"-$release"}; do
        if [[ $form == $written || $form.$arch == $written || $epoch:$form.$arch == $written ]]; then echo "$name"; fi
      done
    done
  done < <(known_packages)
}

# excludes_line: prints the number of the first line in [main] that excludes packages, or nothing.
excludes_line() { awk '/^\[/ { main = /^\[main\]/ } main && /^exclude(pkgs)?[ \t]*=/ { print NR; exit }' "$YUM_CONFIG"; }

held_names() {
  local line
  line=$(excludes_line)
  if [[ $line ]]; then sed -n "${line}s/^[^=]*=//p" "$YUM_CONFIG" | tr -s ', \t' '\n'; fi
}

# shellcheck disable=SC2154 # renew_holds has the lists
set_holds() {
  local held line names text
  held=$(held_names)
  names=$(lacking "$held" "$released" && lacking "$wanted" "$held")
  if [[ $names == "$(lacking "$held" "")" ]]; then return; fi
  names=${names//$'\n'/ }
  line=$(excludes_line)
  if [[ $line ]]; then
    text=$(awk -v line="$line" -v names="$names" 'NR == line { sub(/=.*/, "="); $0 = $0 names } 1' "$YUM_CONFIG")
  elif grep -q '^\[main\]' "$YUM_CONFIG"; then
    text=$(awk -v names="$names" '1; /^\[main\]/ { print "exclude=" names }' "$YUM_CONFIG")
  else
    text=$(cat "$YUM_CONFIG" && printf '\n[main]\nexclude=%s' "$names")
  fi
  atomic_write "$(readlink -f "$YUM_CONFIG")" "$(stat -Lc %a "$YUM_CONFIG")" <<<"$text"
}

done_already() { holds_current; }

run_step() { renew_holds; }
