# shellcheck shell=bash
step "applying kernel settings" "this kernel does not know the setting named above, or refuses its value"

# The old file does not say what a new setting was before, so the kernel is asked.
run_step() {
  local key
  sed -n 's/^\([^#;= ]*\) *=.*/\1/p' "$SYSCTL_FILE" | while read -r key; do
    sysctl "$key" 2>/dev/null || :
  done | atomic_write "$JOB/sysctl.before"
  set_sysctl
}

# sysctl -p would refuse an empty value, such as that of ip_local_reserved_ports.
undo_step() { if [[ -s $JOB/sysctl.before ]]; then SYSCTL_FILE=$JOB/sysctl.before set_sysctl; fi; }
