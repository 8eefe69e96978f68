# shellcheck shell=bash
# muster.sh PHASE runs the steps of one phase of the first boot (prepare, bootstrap or verify) in order, and repeats
# each one until it is done. A step first checks the machine, and changes only what is not as it should be. So after a
# power cut the phase just runs again. Failed steps are repeated here and not by systemd, because systemd 219 has no
# Restart= for oneshot units.
#
# The phase modules runs at every boot, before the kubelet. It also applies the kernel settings, because those of
# bridges and ipvs exist only when their modules are loaded. The rendezvous runs the phase reset to undo an interrupted
# kubeadm.
set -o pipefail
export LC_ALL=C
phase=${1:?say which phase: modules, prepare, bootstrap, verify or reset}
load_conf || exit
case $phase in
modules)
  # Ignition runs only once, and does not sync the files that it writes.
  [[ -e $STATE/bootstrap.done ]] || sync
  load_modules
  rc=$?
  if [[ $SYSCTL_FILE ]]; then set_sysctl || rc=1; fi
  exit $rc
  ;;
reset)
  undo_kubeadm
  exit
  ;;
prepare | bootstrap | verify) ;;
*) echo "there is no phase $phase" >&2 && exit 2 ;;
esac
[[ -e $STATE/done || -e $STATE/bootstrap.done && $phase != verify ]] && exit 0
mkdir -p "$STATE" "$RUN" && chmod 0700 "$RUN" || exit # discovery.conf in it is secret
exec 3>&1 9>"$RUN/$phase.lock"
flock 9 # a second runner waits, and then finds that all is done
child="" rc=0
trap 'kill ${child:+"$child"} 2>/dev/null; exit 143' TERM INT

# step TITLE ADVICE: each step calls this first. The advice says what people can do if the step fails.
step() { TITLE=$1 ADVICE=$2 PATTERN=''; }

# shows PATTERN [FILE]: names the words in the step's output, or in a file, that show its progress. They must not have
# a secret.
shows() { PATTERN=$1 OUTPUT=${2:-$log}; }

# still: says every minute what the step does, or waits for, until standard input ends. Downloads print nothing, so
# they show only in the use of the disk.
still() {
  local now
  while read -rt "${MUSTER_MINUTE:-60}"; (($? > 128)); do
    now=$(grep -Eaos "$PATTERN" "$OUTPUT" | tail -n 1)
    if [[ -e $log.waits && ! ($now && $OUTPUT -nt $log.waits) ]]; then now=$(<"$log.waits"); fi
    say "$LABEL: still $TITLE ($((SECONDS - begin)) s, $(df -m --output=used "$STATE" | tr -cd 0-9) MiB on disk)${now:+: $now}"
  done
}

# in_step CHECK|RUN: runs done_already or run_step in a shell of its own, so that variables of a step do not reach the
# next one. The result is in $rc. Never call it in a condition, because bash would then ignore set -e in it. It runs in
# the background, because only then does the runner act on a signal at once. tail copies the output to the journal
# meanwhile, and its end is that of the input of still.
in_step() {
  (
    set -eE
    if [[ $1 == RUN ]]; then
      # Both values are saved first, because in bash 4.2 the commands of the trap change them.
      failed=
      trap 'rc=$? failed=$BASH_COMMAND; [[ $failed == return* ]] || echo "this failed: $failed" >&2; exit $rc' ERR
      run_step
    else
      done_already
    fi
  ) >>"$log" 2>&1 </dev/null 9>&- &
  child=$!
  if [[ $1 == RUN ]]; then tail -f -s.1 -n+1 --pid=$child "$log" 9>&- 4> >(still) & fi
  local follower=$!
  wait "$child"
  rc=$?
  child=
  wait "$follower"
}

# report: says which step failed, why, what to do, and when it is tried again.
report() {
  local line
  say "$LABEL: FAILED at try $try (exit $rc): $TITLE"
  tail -n 5 "$log" | tr -cd '\n -~' | while IFS= read -r line; do say "  | $line"; done
  say "  what to do: $ADVICE"
  say "  tried again in $delay s; the whole output: $log"
  status "$LABEL: failed: $TITLE. What to do: $ADVICE"
  tell "$LABEL" "$TITLE: $(tail -n 1 "$log"); what to do: $ADVICE" 9>&- &
}

# run_until_done: runs the step whose functions were defined last.
run_until_done() {
  local begin=$SECONDS delay=${MUSTER_RETRY:-5} try=1
  : >"$log"
  in_step CHECK
  if ((rc == 0)); then
    say "$LABEL: nothing to do"
    return
  fi
  tell "$LABEL" 9>&- &
  while :; do
    status "$LABEL: $TITLE (try $try)"
    : >"$log"
    in_step RUN
    if ((rc == 0)); then in_step CHECK; fi
    if ((rc == 0)); then break; fi
    report
    sleep "$delay" 9>&- &
    wait $!
    delay=$((delay * 2 > 300 ? 300 : delay * 2)) try=$((try + 1))
  done
  say "$LABEL: done ($((SECONDS - begin)) s)"
}

names=()
for name in "${STEPS[@]}"; do
  if [[ $name == "$phase"_* ]]; then names+=("${name#*_}"); fi
done
number=0
for name in "${names[@]}"; do
  LABEL="$phase $((++number))/${#names[@]} $name" log=$RUN/$phase-$name.log
  define_step "${phase}_$name"
  run_until_done
done
[[ -e $STATE/done ]] || status "$phase: finished"
