# shellcheck shell=bash
step "running the spec's commands before kubeadm" "the command of commands.before is run again unchanged: repair what it needs"
shows '^command [0-9]+ of commands.before$'

done_already() { commands_done before "${COMMANDS_BEFORE[@]}"; }

# A command may apply the kernel settings of other files, such as sysctl --system. kubeadm refuses a machine that forwards no
# packets.
run_step() {
  run_commands before "${COMMANDS_BEFORE[@]}"
  if [[ $SYSCTL_FILE ]]; then set_sysctl; fi
}
