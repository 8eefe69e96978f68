# shellcheck shell=bash
# For the steps that install the kernel's modules.

# restart_with_newest_kernel: a node of a cluster is not restarted, because it runs pods.
restart_with_newest_kernel() {
  if [[ -e $STATE/bootstrap.done ]]; then
    echo "there are no modules for $(uname -r) any more: drain this node and restart it, so that it runs the newest kernel"
    return 1
  fi
  if [[ $BOOT_LOADER ]]; then set_arguments; fi # so that the machine need not restart again for them
  commit kernel.restarted
  say "$LABEL: restarting with the newest kernel, since there are no modules for $(uname -r) any more"
  systemctl --no-block reboot
  sleep infinity
}
