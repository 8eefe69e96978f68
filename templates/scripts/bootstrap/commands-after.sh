# shellcheck shell=bash
step "running the spec's commands after kubeadm" "the command of commands.after is run again unchanged: repair what it needs"
shows '^command [0-9]+ of commands.after$'

done_already() { commands_done after "${COMMANDS_AFTER[@]}"; }

run_step() {
  if [[ -e $ADMIN ]]; then export KUBECONFIG=$ADMIN; fi
  if [[ -e /etc/muster/rendezvous/restore.json ]]; then export MUSTER_RESTORED=true; fi # the cluster has its objects already
  run_commands after "${COMMANDS_AFTER[@]}"
}
