# shellcheck shell=bash
# Finds out whether the machine's system waits for a reboot.

# reboot_due: prints each cause on a line. Only what is newer than this boot counts, or what this boot has finished
# installing, so a reboot ends every cause.
reboot_due() {
  local booted
  booted=$( (boot_time && maybe stat -c %Y "$RUN/updates.began") | sort -n | sed -n 1p)
  if ! in_container; then new_kernel "$booted"; fi
  if [[ -e /run/reboot-required ]]; then echo "the system's mark /run/reboot-required"; fi
  new_core_packages "$booted"
  if has_staged_update; then echo "a staged update of the system"; fi
}

# boot_time: prints when init has started, in seconds since 1970. A container has the uptime of its host.
boot_time() { echo $(($(sed -n 's/^btime //p' /proc/stat) + $(cut -d' ' -f22 /proc/1/stat) / 100)); }

# flavour_of RELEASE: prints what follows a kernel's numbers, such as -cloud-amd64.
flavour_of() { sed -E 's/^[0-9][^-]*(-[0-9][^-]*)*//' <<<"$1"; }

# newest_kernel: prints the newest installed release of the flavour that runs. sort would take rpm's architecture for a
# part of the version.
newest_kernel() {
  local file release running
  running=$(uname -r)
  for file in /boot/vmlinuz-[1-9]* "$running"; do
    release=${file#/boot/vmlinuz-}
    if [[ $release != *\* && $(flavour_of "$release") == "$(flavour_of "$running")" ]]; then echo "$release"; fi
  done | sed -E 's/\.(x86_64|aarch64)/ &/' | sort -k1,1V | tail -n 1 | tr -d ' '
}

# new_kernel BOOT_TIME: a newer kernel that is older than this boot was passed over by the boot loader. Debian also
# replaces a kernel without changing its release, which only the file's birth shows.
new_kernel() {
  local release stamp=%Z
  release=$(newest_kernel)
  if [[ $release == "$(uname -r)" ]]; then stamp=%W; fi
  if [[ -e /boot/vmlinuz-$release ]] && (($(stat -c "$stamp" "/boot/vmlinuz-$release") > $1)); then echo "the kernel $release"; fi
}

# new_core_packages BOOT_TIME: finds updates of what nearly every process has loaded. Debian writes no mark for them, and
# dnf's needs-restarting compares times in the same way. What the first boot has installed does not count.
new_core_packages() {
  local since names
  since=$( (echo "$1" && maybe stat -c %Y "$STATE/bootstrap.done") | sort -n | tail -n 1)
  names=$(core_package_times | awk -v since="$since" '$1 ~ /^[0-9]+$/ && $1 > since { print $2 }' | sort -u | xargs)
  if [[ $names ]]; then echo "the update of ${names// /, }"; fi
}

core_package_times() {
  maybe stat -c '%Y %n' /var/lib/dpkg/info/{libc6:*,libssl[0-9]*:*,systemd,dbus,dbus-broker,*-microcode}.list |
    sed -E 's| .*/| |; s/(:.*|\.list)$//'
  maybe rpm -q --qf '%{INSTALLTIME} %{NAME}\n' glibc openssl-libs systemd dbus dbus-broker microcode_ctl linux-firmware
}

# has_staged_update: asks Flatcar and Fedora CoreOS. A deployment that zincati has locked would be dropped by a reboot,
# and ostree does not call it staged.
has_staged_update() {
  [[ $(maybe timeout 10 update_engine_client -status) == *UPDATE_STATUS_UPDATED_NEED_REBOOT* ]] && return
  [[ -e /run/ostree/staged-deployment && ! -e /run/ostree/staged-deployment-locked ]] || return
  [[ $(maybe timeout 10 ostree admin status) == *"(staged)"* ]]
}

# unbooted_kernel: prints the newest kernel, unless it runs.
unbooted_kernel() { if ! in_container; then newest_kernel | maybe grep -vxF "$(uname -r)"; fi; }
