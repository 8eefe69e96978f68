# shellcheck shell=bash
step "starting the kernel with ${KERNEL_ARGUMENTS[*]}" \
  "see /proc/cmdline: what $BOOT_LOADER writes has to reach the boot loader"

done_already() {
  local argument line
  if in_container; then say "$LABEL: this is a container: the kernel is its host's" && return; fi
  line=" $(</proc/cmdline) "
  for argument in "${KERNEL_ARGUMENTS[@]}"; do
    [[ $line == *" $argument "* ]] || { echo "the kernel runs without $argument" && return 1; }
  done
}

run_step() {
  if recorded arguments && [[ ! -e $RUN/arguments ]]; then done_already; return; fi
  if recorded firmware; then # by the step raspberry-pi
    : >"$RUN/arguments"
    commit arguments
  else
    set_arguments
  fi
  say "$LABEL: restarting"
  systemctl --no-block reboot
  sleep infinity
}
