# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
# apply.sh run|mend: muster-apply.service runs one job of gen apply with this script. A job is done as a whole, or it is
# undone: when a step fails, and when the unit starts a second time, as after a power cut. So it never needs gen.
#
# mend runs first, and at a boot before the runtime and the kubelet. It only puts files back.
set -o pipefail
export LC_ALL=C
exec 3>&1
# systemd takes an end by these signals for a success, and would not start the undo.
trap 'exit 143' TERM INT HUP
# Each step begins with this option, because borrow_step switches it off.
if [[ $- == *u* ]]; then strictness=-u; else strictness=+u; fi

# leave: the state is final. The list of kept files goes first, because a job that has it counts as unfinished.
leave() {
  rm -f "$JOB/kept.done"
  sync -f "$APPLY"
  find "$JOB" -mindepth 1 ! -name apply.sh -delete
  systemctl disable --quiet --no-reload "$UNIT"
  rm -rf "/etc/systemd/system/$UNIT" "$JOB"
  sync -f "$APPLY"
  exit 0
}

# bring_back_folders: the first boot has renamed a folder that was in a link's place, or Ignition has deleted the copy of
# the image's. No undo could take this back, so it waits until the job is done.
bring_back_folders() {
  local file etc
  etc=$(image_etc)
  for file in "${file_paths[@]}"; do
    if [[ -e $file || -L $file ]]; then continue; fi
    if [[ -d $file.muster-off ]]; then
      mv -T "$file.muster-off" "$file"
    elif [[ $etc && $file == /etc/* && -d $etc${file#/etc} ]]; then
      cp -aT "$etc${file#/etc}" "$file"
    fi
  done
}

finish() {
  commit apply/state "$1" || exit
  if [[ $1 == "done" && ! $restore_files ]]; then bring_back_folders; fi
  leave
}

# load_step PHASE_NAME: a step may set tries, and define undo_step.
# shellcheck disable=SC2317,SC2034 # the runner uses them
load_step() {
  LABEL=${1#*_} tries=1 begin=$SECONDS OUTPUT=""
  undo_step() { :; }
  set "$strictness"
  if [[ $1 == apply_* ]]; then define_step "$1"; else borrow_step "$1"; fi
}

# forward PHASE_NAME: runs a step. The result is in $rc.
forward() {
  local try
  load_step "$1"
  rc=1
  commit apply/state "running $LABEL" && commit "apply/job/begun/$1" || return
  echo "$LABEL" >>"$APPLY/begun" # gen shows all of them, however short they are
  for ((try = 1; try <= tries && rc; try++)); do
    if ((try > 1)); then sleep "$POLL"; fi
    : >"$log"
    in_step RUN
  done
  if ((rc)); then echo "what to do: $(set +u && advice)" >>"$log"; fi
}

# took_effect PHASE_NAME: at a boot, a service such as the firewall may read its new file before mend puts the old one
# back, although its step has not begun.
took_effect() { [[ -e $JOB/begun/$1 || (-e $JOB/interrupted && -e $JOB/begun/apply_files) ]]; }

# backward: lets each step that took effect act on the old files. It runs in a shell that has only the old settings.
# shellcheck disable=SC2317 # the runner calls run_step
backward() {
  local name result=0
  systemctl daemon-reload
  for name in "${steps[@]}"; do
    if ! took_effect "$name"; then continue; fi
    load_step "$name"
    if [[ $name == apply_* ]]; then run_step() { undo_step; }; fi
    : >"$log"
    in_step RUN
    if ((rc)); then result=1; fi
  done
  if [[ -e $JOB/dropped ]]; then return; fi
  await_health >>"$APPLY/log" && return $result
}

# finish_wipe: a machine that its cluster has dropped is wiped, whatever has interrupted the job.
finish_wipe() {
  if [[ ! -e $JOB/dropped ]]; then return; fi
  forward apply_wipe
  if ((rc)); then finish "failed wipe"; else finish "done"; fi
}

undo() {
  local result=undone
  finish_wipe
  if [[ ! -e $JOB/failed ]]; then commit apply/job/failed "$(cut -d' ' -f2 "$APPLY/state")"; fi
  commit apply/state "running undo"
  if [[ -e $JOB/kept.done ]]; then
    put_back || exit # systemd tries again, and the copies stay
    env -u HTTP_PROXY -u HTTPS_PROXY -u http_proxy -u https_proxy bash "$0" backward || result=failed
  fi
  finish_wipe
  finish "$result $(cat "$JOB/failed")"
}

# complete_job: the record is one of the kept files, so the job counts only with the state done.
complete_job() (
  set -e
  if [[ $restore_files ]]; then
    put_back
    if [[ -e $JOB/begun/apply_trust ]]; then renew_trust; fi
  elif [[ -e $JOB/record ]]; then
    back_up "$STATE/record"
    install_file "$JOB/record" "$STATE/record"
    rm -f "$APPLY/formatting" # see with_own_note
  fi
  sync_system
)

if [[ $(cat "$APPLY/state") != running* || ! -e $JOB/job.conf ]]; then
  if [[ $1 == run ]]; then leave; fi
  exit 0
fi
install -d -m 0700 "$RUN"
if [[ $1 == backward ]]; then load_conf /etc/muster/node.conf; else load_conf "$JOB/node.conf"; fi || exit
# shellcheck source=/dev/null
. "$JOB/job.conf" || exit
log=$APPLY/log
case $1 in
mend)
  if [[ -e $JOB/kept.done ]]; then put_back; fi
  exit
  ;;
backward)
  WAIT=$((WAIT * 2)) # the kubelet pauses before it starts a container again that has failed
  log=$RUN/undo.log
  backward
  exit
  ;;
esac

if ! rm "$RUN/apply.go" 2>/dev/null; then
  echo "the job was interrupted, as by a restart of the machine" >>"$log"
  commit apply/job/interrupted
  undo
fi
if [[ -d $STATE/renewal ]]; then
  exec 9>>"$STATE/renewal/lock"
  # A renewal also holds this lock while it waits for gen's Lease, so only one that has begun is waited for.
  if ! flock -n 9 && [[ -e $STATE/renewal/written || -e $STATE/renewal/restarting ]]; then
    commit apply/state "running wait-for-renewal"
    flock 9
  fi
fi
atomic_write "$JOB/kept.done" <<<"" || undo
for name in "${steps[@]}"; do
  forward "$name"
  if ((rc)); then undo; fi
done
complete_job
rc=$?
if ((rc)); then undo; fi
finish "done"
