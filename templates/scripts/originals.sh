# shellcheck shell=bash
# For gen apply: what the system had at the paths of the spec's files. cloud-init's bootcmd fills the same folders.
#
# Below $ORIGINALS, files has a copy of each file or link, and absent an empty file for each path that was free.
# cloud-init writes through a link, so linked has what the link's target was.
ORIGINALS=$STATE/originals

is_file_or_link() { [[ -f $1 || -L $1 ]]; }

# image_etc: prints the folder with the image's own /etc, on the systems that boot with Ignition.
image_etc() {
  local own
  own=/usr/share/$(sed -n 's/^ID=//p' /etc/os-release | tr -d \")/etc
  if [[ -d $own ]]; then # as on Flatcar
    echo "$own"
  elif [[ -e /run/ostree-booted ]]; then
    echo /usr/etc
  fi
}

# find_original FILE: sets $original to the system's own form of a file, to "absent", or to nothing if that is unknown.
# A package that found the spec's file in its place has put its own next to it.
find_original() {
  local etc
  for original in "$ORIGINALS/files$1" "$1".{dpkg-dist,ucf-dist,rpmnew}; do
    if is_file_or_link "$original"; then return; fi
  done
  original=absent
  if [[ -f $ORIGINALS/absent$1 ]]; then return; fi
  etc=$(image_etc)
  if [[ ! $etc ]]; then
    original=""
  elif [[ $1 == /etc/* ]] && is_file_or_link "$etc${1#/etc}"; then
    original=$etc${1#/etc}
  fi
}

# originals FILE...: prints "absent FILE" or "kept FILE" for each one whose original is known.
originals() {
  local file original
  for file; do
    find_original "$file"
    if [[ $original == absent ]]; then echo "absent $file"; elif [[ $original ]]; then echo "kept $file"; fi
  done
}

# source_states: prints "STATE FILE" for each file with package sources. The state is disabled if the step image-sources
# has replaced the file, edited if the file has changed since, and enabled otherwise.
source_states() {
  local file copy
  for file in /etc/apt/sources.list{,.d/*.list,.d/*.sources} /etc/yum.repos.d/*.repo; do
    copy=$STATE/image-sources/${file##*/}
    if [[ ! -f $file ]]; then continue; fi
    if ! is_file_or_link "$copy"; then
      if [[ -s $file ]]; then echo "enabled $file"; fi
    elif [[ $(<"$file") == "# Muster has switched "*" $copy." ]]; then
      echo "disabled $file"
    else
      echo "edited $file"
    fi
  done
}
