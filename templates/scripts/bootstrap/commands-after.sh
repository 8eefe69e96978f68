# shellcheck shell=bash
step "running the spec's commands after kubeadm" "the command of commands.after is run again unchanged: repair what it needs"
shows '^command [0-9]+ of commands.after$'

done_already() { commands_done after "${COMMANDS_AFTER[@]}"; }

run_step() {
  if [[ -e $ADMIN ]]; then export KUBECONFIG=$ADMIN; fi
  # A restored cluster has its objects already, and so has one that this machine has joined.
  if [[ -e /etc/muster/rendezvous/restore.json ]]; then
    export MUSTER_RESTORED=true
  elif recorded init.done; then
    export MUSTER_NEW_CLUSTER=true
  fi
  run_commands after "${COMMANDS_AFTER[@]}"
}
