# shellcheck shell=bash
step "setting SELinux to $SELINUX" "see getenforce and /etc/selinux/config"

# No reboot is needed, because permissive has the same effect as disabled until the next boot. Without SELinux the step
# does nothing. Neither does it make a kernel enforce that runs without SELinux, because files have no labels there.
SELINUX_FILE=/etc/selinux/config ENFORCE=/sys/fs/selinux/enforce

# wanted: prints what $ENFORCE has to say.
wanted() { if [[ $SELINUX == enforcing ]]; then echo 1; else echo 0; fi; }

done_already() {
  if [[ $SELINUX == enforcing && ! -r $ENFORCE ]]; then say "$LABEL: this kernel runs without SELinux: nothing is enforced" && return; fi
  if [[ -r $ENFORCE && $(<"$ENFORCE") != "$(wanted)" ]]; then return 1; fi
  [[ ! -f $SELINUX_FILE ]] || grep -q "^SELINUX=$SELINUX\$" "$SELINUX_FILE"
}

run_step() {
  local text
  if [[ -f $SELINUX_FILE ]]; then
    text=$(sed '/^SELINUX=/d' "$SELINUX_FILE") # in a pipe, a read that fails would lose the other settings
    atomic_write "$SELINUX_FILE" <<<"${text:+$text$'\n'}SELINUX=$SELINUX"
  fi
  if [[ -r $ENFORCE && $(<"$ENFORCE") != "$(wanted)" ]]; then setenforce "$(wanted)"; fi
}
