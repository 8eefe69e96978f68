# shellcheck shell=bash
# For the steps that install packages with yum, or look at them.

# shellcheck disable=SC2034 # the steps use it
YUM_PROGRESS='^Downloading [Pp]ackages|(Installing|Verifying) +: [^ ]+'

# known_packages: prints a line for each installed package. It leaves out the keys of package sources, which are
# packages for rpm, but not for yum.
known_packages() { rpm -qa --qf '%{INSTALLTIME} %{NAME} %{EPOCHNUM} %{VERSION} %{RELEASE} %{ARCH}\n' | grep -v ' gpg-pubkey '; }

# find_missing PACKAGE...: sets $missing to the packages that are not installed. A package may be written in any form
# that yum install accepts: a name, also with version, release, epoch or architecture, a pattern of these
# (buildPkgRefDict in yum 3.4.3), or a name or file that a package provides.
find_missing() {
  local name epoch version release arch form forms=() others=() answer
  while read -r _ name epoch version release arch; do
    for form in "$name" "$name-$version" "$name-$version-$release" "$name-$epoch:$version" "$name-$epoch:$version-$release"; do
      forms+=("$form" "$form.$arch" "$epoch:$form.$arch")
    done
  done < <(known_packages)
  missing=()
  for name; do
    # shellcheck disable=SC2053 # the right side is a pattern
    for form in "${forms[@]}"; do if [[ $form == $name ]]; then continue 2; fi; done
    others+=("$name")
  done
  if ((${#others[@]} == 0)); then return; fi
  # One call for all, because each takes a while. It says "no package provides NAME", "file NAME is not owned by any
  # package" or "file NAME: No such file or directory".
  answer=$(rpm -q --whatprovides "${others[@]}" 2>&1)$'\n' || :
  for name in "${others[@]}"; do
    if [[ $answer == *" provides $name"$'\n'* || $answer == *"file $name"[\ :]* ]]; then missing+=("$name"); fi
  done
}

# note_packages: writes $MARK with a list of the packages that are complete.
note_packages() { mark_packages "$(known_packages)"; }

# no_excludes: prints the flag that switches excludes off. The configuration of the Kubernetes source excludes its
# packages, to protect them from upgrades. dnf 5 has only the setting, which yum 3 would overwrite.
no_excludes() {
  if [[ $(readlink -f "$(command -v yum)") == */dnf5 ]]; then echo '--setopt=disable_excludes=*'; else echo --disableexcludes=all; fi
}

# yum_noting_plan ARGUMENT...: runs yum, and notes the words of its table of packages, which it prints before it downloads
# them. A lower debuglevel would hide the table.
yum_noting_plan() {
  yum -y --setopt=debuglevel=2 "$@" 2>&1 | note_table
  return "${PIPESTATUS[0]}"
}

note_table() {
  local line row words=()
  while IFS= read -r line; do
    echo "$line"
    if [[ $line == "Transaction Summary"* ]]; then add_planned "${words[@]#*:}"; fi # versions lose their epochs
    if [[ $line == " "* ]]; then read -ra row <<<"$line" && words+=("${row[@]}"); fi
  done
}

# own_copies SUFFIX SINCE [TEST...]: prints the copies of configuration files that rpm has made since the file SINCE was
# written, except for those of other programs' packages.
own_copies() {
  local copy owners
  while read -r copy; do
    if ! owners=$(rpm -qf --qf '%{NAME}\n' "${copy%.*}" 2>/dev/null) || planned "$owners"; then echo "$copy"; fi
  done < <(find /etc -name "*.$1" -cnewer "$2" "${@:3}")
}

# run_yum ARGUMENT...: yum does not sync. A package that does not call its configuration noreplace moves the boot config's
# file out of the way.
run_yum() {
  if ! unlocked yum_noting_plan --setopt=obsoletes=0 "$(no_excludes)" "$@"; then
    remove_old_kernels
    name_refused_keys "${log:-}" || :
    return 1
  fi
  own_copies rpmorig "$MARK" | while read -r file; do mv -fT "$file" "${file%.*}"; done
  drop_rpmnew
  sync
  note_packages
}

# drop_rpmnew: rpm writes a package's configuration next to one that exists. A power cut may empty that copy, and no
# reinstallation writes it again. A new machine needs none of them. After gen apply, people may want to compare with
# those that are whole.
drop_rpmnew() { own_copies rpmnew "$MARK" ${JOB:+-empty} | while read -r file; do rm -f "$file"; done; }

# remove_old_kernels: iptables-nft of Enterprise Linux 10.1 needs the modules of every installed kernel, and sources
# drop those of old ones. If that is why yum has failed, the kernels that do not run and lack their modules are removed
# for the next try.
remove_old_kernels() {
  local release
  if [[ ! $KERNEL_MODULES ]] || ! grep -Eq "(requires|nothing provides) .*$KERNEL_MODULES" "${log:-}"; then return; fi
  if ! rpm -q "$KERNEL_MODULES-$(uname -r)" >/dev/null; then return; fi
  for release in $(rpm -qa --qf '%{VERSION}-%{RELEASE}.%{ARCH}\n' kernel kernel-core | sort -u); do
    if rpm -q "$KERNEL_MODULES-$release" >/dev/null || yum -q list "$KERNEL_MODULES-$release" &>/dev/null; then continue; fi
    say "$LABEL: removing the kernel $release, for which there is no $KERNEL_MODULES any more"
    unlocked yum -y --setopt=clean_requirements_on_remove=0 remove "kernel-$release" "kernel-core-$release" && sync
  done
}

# accept_yum_keys: a lean image has dnf without gpg. That package comes from the system's own sources, whose keys the
# image has. rpm has copies of the keys, and takes no others with the same fingerprints.
accept_yum_keys() {
  local i
  if ! keys_in_place && ! command -v gpg >/dev/null; then run_yum install gnupg2; fi
  accept_keys
  for i in "${!KEY_FILES[@]}"; do
    if with_keyring rpm_differs "$i"; then unlocked rpm -e --allmatches "$(rpm_key "$i")"; fi
    unlocked rpm --import "${KEY_FILES[i]}" || : # or else yum imports it, which takes longer
  done
}

# rpm_differs INDEX: checks whether rpm has another copy of the key than its file.
rpm_differs() {
  local copy
  copy=$(rpm_copy "$1") || return
  take_copy "$1" <"${KEY_FILES[$1]}" 2>/dev/null || return
  ! cmp -s <(ring --dearmor <<<"$copy") <(ring --export "${KEY_FINGERPRINTS[$1]}")
}

# find_reinstallable: sets $names to the packages that Muster's unfinished run has installed, and that a source offers.
# Another package that the run has installed is only reported, unless its files are damaged: its source may be down.
find_reinstallable() {
  local name version release arch package said changed=()
  while read -r _ name _ version release arch; do
    if planned "$name" && planned "$version-$release"; then changed+=("$name-$version-$release.$arch"); fi
  done < <(known_packages | grep -vxFf "$MARK" || :)
  if ((${#changed[@]} == 0)); then return; fi
  # yum 3, dnf 4 and dnf 5 all print the package, perhaps with its epoch, and "not available" on one line.
  said=$(yum --assumeno --setopt=debuglevel=2 "$(no_excludes)" reinstall "${changed[@]}" 2>&1 |
    sed -nE "/ not available/ { s/[0-9]+://; s/'/ /g; p }") || :
  for package in "${changed[@]}"; do
    if [[ $said != *" $package "* ]]; then
      names+=("$package")
    elif [[ -e $PLANNED ]] && grep -E '^(missing|..5......) +/' <<<"$(rpm -V "$package" || :)"; then
      echo "$package is damaged, and no package source has it: upgrade or remove it" && return 1
    else
      say "$LABEL: $package is not installed again, because no package source has it"
    fi
  done
}

# repair: a killed yum can leave locks in the package database, so that every query hangs. It can also leave packages
# with incomplete files, or whose scripts did not run. These are reinstalled.
repair() {
  local file packaged names=()
  if ! timeout 60 rpm -q rpm >/dev/null; then
    rm -f /var/lib/rpm/__db.*
    unlocked rpm --rebuilddb
  fi
  find_reinstallable
  if ((${#names[@]} == 0)); then return; fi
  # yum keeps configuration files that exist. If a file has other contents than the package's, but the same time,
  # nobody has edited it: its contents were lost. So it is deleted first. rpm -V ignores the time if two versions have
  # the file, as after half an upgrade.
  packaged=$(rpm -q --qf '[%{FILEMTIMES} %{FILENAMES}\n]' "${names[@]}")
  while read -r file; do
    if grep -qxF "$(stat -c '%Y %n' "$file")" <<<"$packaged"; then rm -f "$file"; fi
  done < <(rpm -V "${names[@]}" | sed -n 's/^..5...... *c //p' || :)
  run_yum reinstall "${names[@]}"
}
