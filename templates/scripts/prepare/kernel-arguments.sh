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

# add_arguments FILE: adds the arguments to a file that has one line of them, unless they are there.
add_arguments() {
  local argument line=""
  if [[ -f $1 ]]; then line=$(tr -d '\r' <"$1"); fi
  for argument in "${KERNEL_ARGUMENTS[@]}"; do
    [[ " $line " == *" $argument "* ]] || line+=${line:+ }$argument
  done
  atomic_write "$1" "$(stat -c %a "$1" 2>/dev/null || :)" <<<"$line"
}

# raspberry_pi: gives the arguments to the firmware of a Raspberry Pi. Debian's package raspi-firmware writes cmdline.txt anew with each
# kernel, and adds the line of raspi-extra-cmdline.
raspberry_pi() {
  if [[ -e /etc/default/raspi-firmware ]]; then add_arguments /etc/default/raspi-extra-cmdline; fi
  add_arguments /boot/firmware/cmdline.txt
}

run_step() {
  if [[ -f /boot/firmware/cmdline.txt && ! -e /boot/grub/grub.cfg && $BOOT_LOADER == update-grub ]]; then BOOT_LOADER=raspberry_pi; fi
  if recorded arguments && [[ ! -e $RUN/arguments ]]; then done_already; return; fi
  set_arguments
  say "$LABEL: restarting"
  systemctl --no-block reboot
  sleep infinity
}
