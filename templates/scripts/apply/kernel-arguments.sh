# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "giving the kernel's arguments to the boot loader" "see the output above; -keep kernelArguments leaves them as they are"

# gen restarts the machine after the job. job.conf has BOOT_LOADER, which a node.conf without arguments lacks.

has_only_firmware() { [[ $BOOT_LOADER == update-grub && -f /boot/firmware/cmdline.txt && ! -e /boot/grub/grub.cfg ]]; }

# tell_firmware: changes the command line of a Raspberry Pi, which has no GRUB.
tell_firmware() (
  local file line word words stay
  for file in /etc/default/raspi-extra-cmdline /boot/firmware/cmdline.txt; do
    back_up "$file"
    if [[ ! -e $file ]]; then continue; fi
    line=$(tr '\r\n' '  ' <"$file") # a failed read ends the step only in an assignment
    read -ra words <<<"$line"
    stay=()
    for word in "${words[@]}"; do
      if [[ " ${arguments_dropped[*]} " != *" $word "* ]]; then stay+=("$word"); fi
    done
    atomic_write "$file" "$(stat -c %a "$file")" <<<"${stay[*]}"
  done
  borrow_step prepare_raspberry-pi
  run_step
)

# tell_boot_loader DROPPED...: removes these arguments, and sets those of node.conf.
tell_boot_loader() (
  # shellcheck disable=SC2317 # set_arguments calls it, and a sync of everything may hang
  sync() { command sync "${@:-/boot}"; }
  set +u # for set_arguments, which is the first boot's
  if [[ $BOOT_LOADER == grubby ]] && (($#)); then grubby --update-kernel=ALL --remove-args="$*"; fi
  if [[ $BOOT_LOADER != grubby || ${KERNEL_ARGUMENTS[*]} ]]; then set_arguments "$@"; fi
  sync -f /boot
)

run_step() {
  atomic_write "$JOB/cmdline.before" </proc/cmdline
  if has_only_firmware; then tell_firmware; else tell_boot_loader "${arguments_dropped[@]}"; fi
}

# An added argument that the kernel had already is the image's, and stays.
undo_step() {
  local word new=()
  if has_only_firmware || [[ ! -e $JOB/cmdline.before ]]; then return; fi
  for word in "${arguments_added[@]}"; do
    if [[ " $(<"$JOB/cmdline.before") " != *" $word "* ]]; then new+=("$word"); fi
  done
  tell_boot_loader "${new[@]}"
}
