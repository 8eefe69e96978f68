# shellcheck shell=bash
step "running the spec's commands before the mounts" "the command of commands.beforeMounts is run again unchanged: repair what it needs"
shows '^command [0-9]+ of commands.beforeMounts$'

done_already() { commands_done beforeMounts "${COMMANDS_BEFORE_MOUNTS[@]}"; }

# A command may apply the kernel settings of other files, as in the step commands-before.
run_step() {
  run_commands beforeMounts "${COMMANDS_BEFORE_MOUNTS[@]}"
  if [[ $SYSCTL_FILE ]]; then set_sysctl; fi
}
