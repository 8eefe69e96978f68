# shellcheck shell=bash
step "installing the kernel's modules" \
  "the package sources must be reachable (system.proxy), and have $KERNEL_MODULES for one of their kernels"
shows "$YUM_PROGRESS" "$RUN/packages.out"

done_already() {
  if in_container; then say "$LABEL: this is a container: the modules are its host's" && return; fi
  [[ ! -e $MARK ]] && rpm -q "$KERNEL_MODULES-$(uname -r)"
}

# This step comes before the other packages. Some of them need the modules of any kernel, and yum would install the newest
# kernel for them.
#
# Package sources drop the modules of old kernels after some time. The machine then has to restart with the newest
# kernel. It does so only once, because it may be configured to boot another kernel.
run_step() {
  local running
  running=$(uname -r)
  if [[ -e $MARK ]]; then repair; else note_packages; fi
  accept_yum_keys # the spec can name other sources for the system's own packages
  if yum -q "$(no_excludes)" list "$KERNEL_MODULES-$running"; then
    run_yum install "$KERNEL_MODULES-$running"
    rm -f "$MARK"
    return
  fi
  if recorded kernel.restarted; then
    echo "this machine restarted for a newer kernel and runs $running, for which there is no $KERNEL_MODULES"
    return 1
  fi
  run_yum install kernel "$KERNEL_MODULES"
  rm -f "$MARK"
  if [[ $BAKES ]]; then return; fi # the image's machines start with the new kernel
  restart_with_newest_kernel
}
