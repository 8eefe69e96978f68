# shellcheck shell=bash
# Installs the units of /run/consumer/units in a sandbox and verifies those that are named as arguments.
set -euo pipefail

cp -r /run/consumer/units/. /etc/systemd/system/

# systemd-analyze only asks whether a program exists and is executable, so each missing one gets an empty file.
grep -rhoE '^Exec[A-Za-z]+=[-@:+!|]*/[^ ]+' /run/consumer/units | sed -E 's/^[^=]*=[^/]*//' | sort -u | while read -r program; do
  if [ ! -e "$program" ]; then
    mkdir -p "$(dirname "$program")"
    install -m 0755 /dev/null "$program"
  fi
done

files=()
for unit in "$@"; do
  # If only a drop-in is ours, the unit itself comes from a Debian package and is not in /etc.
  for dir in /etc/systemd/system /lib/systemd/system; do
    if [ -e "$dir/$unit" ]; then
      files+=("$dir/$unit")
      continue 2
    fi
  done
  echo "$unit: is drop-ins only, and nobody brings the unit: name it in packaged" >&2
  exit 1
done
systemd-analyze verify --man=no --recursive-errors=one "${files[@]}"
