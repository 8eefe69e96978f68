# shellcheck shell=bash
# For the two steps that restart the machine: it restarts only once, with a newer kernel and with the spec's arguments.

# set_arguments: gives the arguments to the boot loader, for all kernels. $RUN, which is empty after a restart, then shows whether the
# machine has restarted since. update-grub reads the arguments from a file in the document. grubby replaces the kernel's arguments of
# the same names, such as console, so it gets these too, except those that the caller names.
# shellcheck disable=SC2120 # gen apply names some
set_arguments() {
  local own=" ${KERNEL_ARGUMENTS[*]} " word words all
  if [[ $BOOT_LOADER == grubby ]]; then
    read -ra words </proc/cmdline
    for word in "${words[@]}"; do
      if [[ $own == *" ${word%%=*}="* && "$own$* " != *" $word "* ]]; then all+=" $word"; fi
    done
    grubby --update-kernel=ALL --args="$all$own"
  else
    "$BOOT_LOADER"
  fi
  sync
  : >"$RUN/arguments"
  commit arguments
}
