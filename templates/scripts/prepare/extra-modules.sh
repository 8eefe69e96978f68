# shellcheck shell=bash
step "installing the kernel's modules" \
  "the package sources must be reachable (system.proxy), and have $EXTRA_MODULES for this kernel; see also the names in system.modules"
shows '^(Get:[0-9]+|(Unpacking|Setting up) [^ ]+)' "$RUN/packages.out"

export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1

# has_modules KERNEL: checks that an installed kernel has all modules of the machine.
has_modules() { modinfo -k "$1" "${MODULES[@]}" &>/dev/null; }

offered() { apt-cache policy "$1" | grep -A2 -xF "$1:" | grep 'Candidate: [0-9]' >/dev/null; }

# followers: prints the packages that bring the modules with each later kernel. Their names end like that of the package
# which brings the kernels: in aws for linux-image-aws. Without such a package the running kernel tells.
followers() {
  local kind kinds name
  kinds=$(dpkg-query -W -f '${db:Status-Status} ${Package}\n' | sed -n '/-unsigned-/d; s/^installed linux-image-\([a-z]\)/\1/p')
  for kind in ${kinds:-$(uname -r | sed 's/^[-0-9.]*//; s/^generic$/virtual/')}; do
    for name in "$EXTRA_MODULES-$kind" "linux-image-extra-$kind"; do
      if offered "$name"; then echo "$name"; fi
    done
  done
}

# If the package lacks a module too, the step modules names it.
done_already() {
  if in_container; then say "$LABEL: this is a container: the modules are its host's" && return; fi
  ! recorded modules.started && { has_modules "$(uname -r)" || installed "$EXTRA_MODULES-$(uname -r)"; }
}

# Package sources drop the modules of old kernels after some time. The machine then has to restart with the newest
# kernel. It does so only once, because it may be configured to boot another kernel.
run_step() {
  local names newest
  commit modules.started
  mark_packages # after a power cut the step packages-apt repairs what apt has left
  apt_update || :
  mapfile -t names < <(followers)
  if offered "$EXTRA_MODULES-$(uname -r)"; then names+=("$EXTRA_MODULES-$(uname -r)"); fi
  apt_install --no-install-recommends --no-upgrade --no-remove "${names[@]}"
  sync
  rm "$STATE/packages.started" "$STATE/modules.started"
  if done_already; then return; fi
  newest=$(find /lib/modules/ -mindepth 1 -maxdepth 1 -printf '%f\n' | sort -V | tail -n 1)
  if [[ $BAKES ]] || recorded kernel.restarted || ! has_modules "$newest"; then
    cat "$RUN/sources.out"
    echo "this kernel lacks a module of system.modules, and no package source has $EXTRA_MODULES-$(uname -r)"
    return 1
  fi
  restart_with_newest_kernel
}
