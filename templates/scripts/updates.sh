# shellcheck shell=bash
# For gen apply -patch: what the plan and the jobs both need to know about the system's updates.

# other_release_apt [FLAG...]: prints the codename of the sources' release, if it is another than the machine's. It
# reads the package with os-release, because a mirror may have any label, and a suite such as stable moves on.
other_release_apt() (
  set -e
  owner=$(dpkg-query -S /usr/lib/os-release | sed -n '/^diversion /!s/:.*//p')
  versions=$(apt-cache "$@" policy "$owner" | awk '/^  (Installed|Candidate):/ { print $2 }' | uniq | wc -l)
  if ((versions < 2)); then exit 0; fi
  folder=$(mktemp -d)
  trap 'rm -rf "$folder"' EXIT
  cd "$folder" || exit
  apt-get -qq "$@" -o APT::Sandbox::User=root download "$owner" >&2 || exit
  offered=$(dpkg-deb --fsys-tarfile ./*.deb | tar -xO ./usr/lib/os-release | codename_in) || exit
  if [[ $offered != "$(codename_in </usr/lib/os-release)" ]]; then echo "${offered:-without a codename}"; fi
)

codename_in() { sed -n 's/^VERSION_CODENAME=//p' | tr -d "\"'"; }

# yum_updates [FLAG...]: prints the name and the version of each update that no exclude hides.
yum_updates() { yum -q "$@" repoquery --upgrades --latest-limit=1 --qf '%{name} %{evr}\n' | sed '/^$/d' | sort -u; }

# other_release_yum UPDATES: prints the major version of the sources' release, if it is another than the machine's.
other_release_yum() {
  local name has offered
  while read -r name has; do
    offered=$(awk -v name="$name" '$1 == name { sub(/^[0-9]+:/, "", $2); sub(/[.-].*/, "", $2); print $2 }' <<<"$1")
    if [[ $offered && $offered != "${has%%.*}" ]]; then echo "$offered" && return; fi
  done < <(rpm -q --qf '%{NAME} %{VERSION}\n' --whatprovides system-release 'system-release(releasever)')
}
