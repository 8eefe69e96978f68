# shellcheck shell=bash
step "giving the kernel's arguments to the firmware of a Raspberry Pi" "see /boot/firmware/cmdline.txt, which has to be writable"

# A Raspberry Pi has no GRUB. The step kernel-arguments then only restarts the machine.

# add_arguments FILE: adds the arguments to a file that has one line of them, unless they are there.
add_arguments() {
  local argument line=""
  if [[ -f $1 ]]; then line=$(tr -d '\r' <"$1"); fi
  for argument in "${KERNEL_ARGUMENTS[@]}"; do
    [[ " $line " == *" $argument "* ]] || line+=${line:+ }$argument
  done
  atomic_write "$1" "$(stat -c %a "$1" 2>/dev/null || :)" <<<"$line"
}

done_already() { [[ ! -f /boot/firmware/cmdline.txt || -e /boot/grub/grub.cfg ]] || recorded firmware; }

run_step() {
  # Debian's package raspi-firmware writes cmdline.txt anew with each kernel, and adds the line of raspi-extra-cmdline.
  if [[ -e /etc/default/raspi-firmware ]]; then add_arguments /etc/default/raspi-extra-cmdline; fi
  add_arguments /boot/firmware/cmdline.txt
  commit firmware
}
