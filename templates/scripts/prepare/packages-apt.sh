# shellcheck shell=bash
step "installing packages with apt" \
  "the package sources must be reachable (system.proxy) and have the spec's packages and versions; see apt-get update, apt-cache policy"
shows '^(Get:[0-9]+|(Unpacking|Setting up) [^ ]+)' "$RUN/packages.out"
advises 'no valid copy was found' "a package key needs another copy: see Package keys in docs/boot/air-gapped.md"
advises ' is not bound' "apt refuses a source's key that is certified with SHA-1: its publisher has to renew the key's self-signatures"
advises ' (Conflicts|Breaks):|Held packages were changed' \
  "two packages cannot be installed together: take one out of packages.extra, or if the image holds one, run apt-mark unhold"
advises 'Unmet dependencies[.] Try' "a package on the machine lacks a dependency: see apt-get check, and repair or remove that package"
advises 'Conflicting values set for option' "take the URL above out of the machine's own apt sources: the spec has it with another key"
advises 'no source has this package' \
  "correct its name or version in the spec, as in packages.extra, or add its source to packages.repositories"
advises 'dpkg has not finished' "finish or remove the packages that dpkg --audit lists"

export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
find_time_service
BASE=()
for package in "${PACKAGES_BASE[@]}"; do
  if [[ $package != "$TIME_PACKAGE" || ! $TIME_KEPT ]]; then BASE+=("$package"); fi
done
WANTED=("${BASE[@]}" "${PACKAGES_RUNTIME[@]}" "${PACKAGES_KUBERNETES[@]}" "${PACKAGES_EXTRA[@]}")

held() { [[ $(dpkg-query -W -f '${db:Status-Want}' "$1" 2>/dev/null) == hold ]]; }

# missing NAME...: prints the packages that are not installed, one on a line. One query of dpkg settles most of them.
missing() {
  local name present
  present=$(dpkg-query -W -f '<${db:Status-Status} ${Package}>')
  for name; do [[ $present == *"<installed $name>"* ]] || installed "$name" || echo "$name"; done
}

# complete: finishes packages of an interrupted run. dpkg cannot configure them by itself if their dependencies are
# missing. apt may repair a package by removing it, which must not happen to another program's.
complete() {
  if [[ ! $(repairable) ]]; then return; fi
  unpack_again || : # it fails if no source has that version, and then the next line takes another
  if [[ ! -e $PLANNED || $(foreign_unfinished) ]]; then apt_install -f --no-remove; else apt_install -f; fi
}

# unpack_again: apt-get -f leaves a package that was cut off while it was unpacked, as long as a source has its version.
# dpkg then configures no package that needs it.
unpack_again() {
  local name names=()
  for name in $(dpkg-query -W -f '${db:Status-Eflag} ${binary:Package}=${Version}\n' | sed -n 's/^reinstreq //p'); do
    if planned "${name%%[:=]*}"; then names+=("$name"); fi
  done
  if ((${#names[@]})); then apt_install -f --no-remove --reinstall --allow-change-held-packages "${names[@]}"; fi
}

# renew_conffiles: installs packages again whose configuration files a power cut has emptied. dpkg does not sync these
# files, and takes an empty one for the user's. Files of the document are older than $MARK. find gets $MARK as well, because
# without any path it would search the current folder.
# shellcheck disable=SC2046,SC2086 # these are lists of names
renew_conffiles() {
  local file lost="" noted=$STATE/lost
  for file in $(find "$MARK" $(dpkg-query -W -f '${Conffiles}\n' | cut -d' ' -f2) -empty -newercm "$MARK" || :); do
    if planned "$(dpkg -S "$file" | sed -n '$s/:.*//p')"; then lost+=" $file"; fi
  done
  if [[ $lost ]]; then
    commit lost "$(cat "$noted" 2>/dev/null || :; dpkg -S $lost | cut -d: -f1)"
    rm $lost
  fi
  if [[ -e $noted ]]; then
    apt_install --reinstall --allow-change-held-packages -o Dpkg::Options::=--force-confmiss $(<"$noted")
    rm "$noted"
  fi
}

# provided: prints the names that the spec's own packages provide, one on a line.
provided() {
  if ((${#PACKAGES_EXTRA[@]} == 0)); then return; fi
  apt-cache show --no-all-versions "${PACKAGES_EXTRA[@]}" 2>/dev/null | sed -n 's/^Provides: //p' | sed 's/ ([^)]*)//g; s/, /\n/g' || :
}

# install_all: a package of the spec takes the place of those of the profile whose names it provides. Mostly it also
# conflicts with them.
install_all() {
  local name names=() replaced to_install without_kubernetes
  replaced=$(provided)
  for name in "${BASE[@]}" "${PACKAGES_RUNTIME[@]}"; do grep -qxF "$name" <<<"$replaced" || names+=("$name"); done
  mapfile -t to_install < <(missing "${names[@]}" "${PACKAGES_KUBERNETES[@]}" "${PACKAGES_EXTRA[@]}")
  mapfile -t without_kubernetes < <(missing "${names[@]}" "${PACKAGES_EXTRA[@]}")
  if ((${#without_kubernetes[@]} > 0 && ${#without_kubernetes[@]} < ${#to_install[@]})); then
    head_start "${without_kubernetes[@]}"
  fi
  install_named "${to_install[@]}"
}

# explain_by_sources: a package that apt has not found may be in a source that it could not read.
explain_by_sources() {
  cat "$RUN/sources.out"
  if grep -Eq '^E:|Failed to fetch' "$RUN/sources.out"; then return; fi
  if grep -Eq 'Unable to locate package|has no installation candidate|^E: Version .* was not found' "$RUN/packages.out"; then
    echo "apt has read all package sources, and no source has this package"
  fi
}

# install_missing NAME...: installs only the packages that are missing, because apt would upgrade the others.
install_missing() {
  local names
  mapfile -t names < <(missing "$@")
  install_named "${names[@]}"
}

install_named() {
  local flags=()
  if [[ $* == *=* ]]; then flags=(--allow-downgrades --allow-change-held-packages); fi
  if (($# == 0)); then return; fi
  if apt_install "${flags[@]}" "$@"; then return; fi
  if [[ ! $(known_cause "$RUN/packages.out") ]]; then explain_by_sources; fi
  name_refused_keys "$RUN/sources.out" || :
  return 1
}

# needs_base_first: checks whether the sources with keys need something of the system's own sources. Their certificates
# need the right time, and PACKAGES_BASE has the time service. A clock that looks right gets one try without it.
# shellcheck disable=SC2154 # try is the runner's
needs_base_first() {
  if ((${#KEY_FILES[@]} == 0)); then return 1; fi
  if ! unit_exists "$TIME_SERVICE" && { ((try > 1)) || ! late_enough; }; then return 0; fi
  ! keys_in_place && ! { installed ca-certificates && installed curl && installed gpg; }
}

apt_source_files() { printf '%s\n' /etc/apt/sources.list{,.d/*.list,.d/*.sources} | xargs -d '\n' grep -ls . || :; }

# own_apt_entry: prints "URL SUITE COMPONENT..." if standard input is a source of the spec that sets a key or trusted=yes.
own_apt_entry() {
  local option=trusted=yes
  if [[ ${KEY_FILES[*]} ]]; then option='signed-by=[^ ]*/muster-'; fi
  sed -nE "1s,^deb \[${option}[^]]*\] (\S*[^/ ])/* ,\1 ,p"
}

# replaced_by FILE: prints the prefix of the lines that give way to this source of the spec.
replaced_by() { echo "# Muster, replaced by ${1##*/}: "; }

# apt_entry TEXT: prints "URL SUITE COMPONENT..." for a line of a .list file, or a stanza of a .sources file (sources.list(5)).
apt_entry() {
  local field
  {
    sed -nE 's/#.*//; s/\[[^]]*\]//; s/^\s*deb(-src)?\s//p' <<<"$1"
    for field in URIs Suites Components; do sed -nE "/^$field:/I{s/^[^:]*://p; :more; n; /^\s/{p; b more}}" <<<"$1"; done
  } | tr -s '[:space:]' ' ' | sed -E 's/^ //; s/ $//; s,/* , ,'
}

# comment_out ENTRY PREFIX FILE: prints the file, with the prefix before each line or stanza that has exactly this entry.
comment_out() {
  local text line block=""
  text=$(<"$3") || return
  while IFS= read -r line; do
    block+=$line$'\n'
    if [[ $3 == *.sources && $line == *[![:space:]]* ]]; then continue; fi
    if [[ $block == *"${1%% *}"* && $(apt_entry "$block") == "$1" ]]; then
      printf %s "$block" | sed "/\S/s|^|$2|"
    else
      printf %s "$block"
    fi
    block=""
  done <<<"$text"$'\n'
}

# has_apt_entry ENTRY FILE
has_apt_entry() { [[ $(comment_out "$1" "# " "$2") != "$(<"$2")" ]]; }

# edit_file FILE FILTER...: replaces the file with what the filter prints for it, unless that is the same text.
edit_file() {
  local text
  text=$("${@:2}" "$1")
  if [[ $text != "$(<"$1")" ]]; then atomic_write "$1" "$(stat -Lc %a "$1")" <<<"$text"; fi
}

# resolve_conflicts: apt rejects all sources if two entries for one URL and suite differ in their keys. An entry of the
# machine gives way only if the spec's offers the same packages. gen apply rolls back instead: its plan names no such change.
resolve_conflicts() {
  local own entry file files
  if [[ -e $STATE/bootstrap.done || $(apt-get indextargets 2>&1 >/dev/null) != *"Conflicting values"* ]]; then return; fi
  mapfile -t files < <(apt_source_files)
  for own in "${files[@]}"; do
    entry=$(own_apt_entry <"$own")
    if [[ ! $entry ]]; then continue; fi
    for file in "${files[@]}"; do
      if [[ $(own_apt_entry <"$file") == "$entry" ]] || ! has_apt_entry "$entry" "$file"; then continue; fi
      edit_file "$file" comment_out "$entry" "$(replaced_by "$own")"
      say "$LABEL: commented out ${entry%% *} in $file, because $own has it with another key"
    done
  done
  apt-get indextargets >/dev/null
}

packages_done() {
  local name
  [[ ! -e $MARK ]] && keys_in_place || return
  name=$(missing "${WANTED[@]}" | sed -n 1p)
  if [[ $name ]]; then echo "$name is not installed" && return 1; fi
  for name in "${PACKAGES_HOLD[@]}"; do held "$name" || { echo "$name is not held" && return 1; }; done
}

done_already() { packages_done && keys_fresh; }

run_step() {
  resolve_conflicts
  if packages_done >/dev/null; then
    accept_keys
    return
  fi
  # The last run was interrupted in an earlier boot. A power cut may have emptied apt's package lists, and apt would
  # not notice that.
  if [[ -e $MARK && ! -e $RUN/packages.out ]]; then find /var/lib/apt/lists -type f ! -name lock -delete || :; fi
  configure_unfinished
  mark_packages
  # A power cut can empty this file too. It is not in the package, so dpkg does not repair it.
  if installed ca-certificates && [[ ! -s /etc/ca-certificates.conf ]]; then unlocked dpkg-reconfigure ca-certificates; fi
  if needs_base_first; then
    apt_update || : # without the keys it fails for their sources, but still updates the system's own
    complete
    install_missing ca-certificates curl gpg "${BASE[@]}"
  fi
  accept_keys
  # A source that is gone does not stop the step. Backports, for example, leave the mirrors long before their system's
  # end. If a package was only there, its installation fails later.
  apt_update || name_refused_keys "$RUN/sources.out"
  complete || : # the next lines may replace a package whose script fails
  renew_conffiles
  install_all
  unpack_again
  complete
  if ((${#PACKAGES_HOLD[@]})); then unlocked apt-mark hold "${PACKAGES_HOLD[@]}"; fi
  sync
  rm -f "$MARK"
}
