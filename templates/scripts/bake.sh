# shellcheck shell=bash
# For the script that bakes an image. Each return has a number, because in a trap bash would return the status from
# before the trap.

# LENT knows the files that the image has only while it is baked. Below had are those that they replace, and below new
# the names of the others.
LENT=$STATE/lent
HOSTS_MARK='#muster-image'

# in_url VARIABLE: prints the USER:PASSWORD of a variable as a URL has it before the host, or nothing.
in_url() {
  if [[ ${!1} ]]; then printf %s "${!1}" | od -An -v -tx1 | tr -d '\n' | tr ' a-f' '%A-F' | sed 's/%3A/:/; s/$/@/'; fi
}

# basic VARIABLE: prints the USER:PASSWORD of a variable for HTTP's basic authentication.
basic() { printf %s "${!1}" | base64 -w0; }

# make_room FILE: notes a file for give_back, and moves the image's own out of the way.
make_room() {
  mkdir -p "${1%/*}" "$LENT/"{had,new}"${1%/*}"
  if [[ -e $LENT/had$1 || -L $LENT/had$1 || -e $LENT/new$1 ]]; then return 0; fi
  if [[ -e $1 || -L $1 ]]; then mv -T "$1" "$LENT/had$1"; else : >"$LENT/new$1"; fi
}

# lend FILE MODE TEXT: puts a file in place until give_back. With the mode 600 it is a link into $RUN, so that a login in
# it never reaches the disk. A header without a login is left out.
lend() {
  make_room "$1"
  if [[ $2 == 600 ]]; then
    printf %s "$3" | sed '/"Basic "/d' | atomic_write "$RUN/files$1" 600
    ln -sfT "$RUN/files$1" "$1"
  else
    printf %s "$3" | atomic_write "$1" "$2"
  fi
}

# give_back: undoes the step files, also that of an interrupted run. /etc/hosts may be a mount, so it is not replaced.
give_back() {
  local file hosts
  if [[ ! -d $LENT ]]; then return 0; fi
  while IFS= read -r file; do
    if [[ $file == had/* ]]; then mv -fT "$LENT/$file" "${file#had}"; else rm -f "${file#new}" "$LENT/$file"; fi || return 1
    # An empty folder of a registry would hide the settings for all registries.
    if [[ $file == new/*/certs.d/* ]]; then rmdir "$(dirname "${file#new}")" 2>/dev/null || :; fi
  done < <(find "$LENT" -mindepth 2 ! -type d -printf '%P\n')
  if grep -qs "$HOSTS_MARK\$" /etc/hosts; then hosts=$(sed "/$HOSTS_MARK\$/d" /etc/hosts) && echo "$hosts" >/etc/hosts || return 1; fi
  update_trust || return 1
  rm -rf "$LENT" "$STATE/image-sources" "$STATE/image-sources.off"
}

# update_trust: makes the system's list of CAs anew. An image without these commands gets it with their package.
update_trust() {
  if [[ ! $TRUSTS && ! $MUSTER_FILES ]]; then return 0; fi
  if command -v update-ca-trust >/dev/null; then
    update-ca-trust
  elif command -v update-ca-certificates >/dev/null; then
    update-ca-certificates --fresh >/dev/null
  fi
}

# booted: checks that the image's own systemd runs. A chroot may see the /run of its host.
booted() { [[ -d /run/systemd/system && / -ef /proc/1/root ]]; }

# own_runtime: checks that the container runtime runs which the step runtime has started. Its arguments name $RUN.
own_runtime() { [[ -s $RUN/pid ]] && grep -qsaF "$RUN/" "/proc/$(<"$RUN/pid")/cmdline"; }
runtime_ended() { ! own_runtime; }

end_runtime() {
  local signal
  for signal in TERM KILL; do
    if own_runtime; then kill -"$signal" "$(<"$RUN/pid")"; fi
    if POLL=0.1 WAIT=60 wait_for runtime_ended; then return 0; fi
  done
  return 1
}
