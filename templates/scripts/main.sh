# shellcheck shell=bash
# muster.sh PHASE runs the steps of one phase of the first boot (prepare, bootstrap or verify) in order, and repeats
# each one until it is done. A step first checks the machine, and changes only what is not as it should be. So after a
# power cut the phase just runs again. Failed steps are repeated here and not by systemd, because systemd 219 has no
# Restart= for oneshot units.
#
# The phase modules runs at every boot, before the kubelet. It also applies the kernel settings, because those of
# bridges and ipvs exist only when their modules are loaded. The rendezvous runs the phase reset to undo an interrupted
# kubeadm. On a machine without an address in the spec, the kubelet's unit runs the phase node-ip.
set -o pipefail
export LC_ALL=C
phase=${1:?say which phase: modules, prepare, bootstrap, verify or reset}
# shellcheck disable=SC2034 # load_conf keeps it if node.conf has no name
NODE_NAME=$(pinned_name)
load_conf /etc/muster/node.conf || exit
case $phase in
modules)
  # Ignition runs only once, and does not sync the files that it writes.
  [[ -e $STATE/bootstrap.done ]] || sync
  load_modules
  rc=$?
  if [[ $SYSCTL_FILE ]]; then set_sysctl || rc=1; fi
  exit $rc
  ;;
node-ip)
  set_node_ip
  exit
  ;;
reset)
  if [[ -L $RUN/kubeadm.link ]]; then mv "$RUN"/kubeadm.{link,yaml}; fi # see use_config
  undo_kubeadm
  exit
  ;;
prepare | bootstrap | verify) ;;
*) echo "there is no phase $phase" >&2 && exit 2 ;;
esac
[[ -e $STATE/done || (-e $STATE/bootstrap.done && $phase != verify) ]] && exit 0
mkdir -p "$STATE" "$RUN" && chmod 0700 "$RUN" || exit # discovery.conf in it is secret
exec 3>&1 9>"$RUN/$phase.lock"
flock 9 # a second runner waits, and then finds that all is done

# report: says which step failed, why, what to do, and when it is tried again.
# shellcheck disable=SC2154 # the variables are the runner's
report() {
  local line
  say "$LABEL: FAILED at try $try (exit $rc): $TITLE"
  tail -n 5 "$log" | tr -cd '\n -~' | while IFS= read -r line; do say "  | $line"; done
  say "  what to do: $ADVICE"
  say "  tried again in $delay s; the whole output: $log"
  status "$LABEL: failed: $TITLE. What to do: $ADVICE"
  tell "$LABEL" "$TITLE: $(tail -n 1 "$log"); what to do: $ADVICE" 9>&- &
}

run_steps "$phase"
[[ -e $STATE/done ]] || status "$phase: finished"
