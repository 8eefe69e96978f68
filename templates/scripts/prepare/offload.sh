# shellcheck shell=bash
step "setting features of network interfaces" "ethtool -k INTERFACE lists the features, and marks those that cannot be changed as fixed"

# This step is for the interfaces that were there before the rule of udev, or before ethtool. It also shows mistakes, which udev keeps
# to itself. Each of OFFLOAD is an interface, and the arguments of ethtool for it.

done_already() { recorded offload; }

run_step() {
  local call words
  for call in "${OFFLOAD[@]}"; do
    read -ra words <<<"$call"
    if ip link show dev "${words[0]}" &>/dev/null; then
      ethtool -K "${words[@]}"
    else
      say "$LABEL: there is no interface ${words[0]} yet: it gets its features when it appears"
    fi
  done
  commit offload
}
