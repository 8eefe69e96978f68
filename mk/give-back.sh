#!/usr/bin/env bash
# After sudo make install, gives the folders that root has built to the user who called sudo, if the clone is theirs.
# Otherwise their next make could not write there. The rest of build stays as it is: it has root file systems for tests.
#
#   mk/give-back.sh bin build/package
set -euo pipefail

if [ "$(id -u)" != 0 ] || [ "$(stat -c %u .)" != "${SUDO_UID:-}" ]; then exit 0; fi

chown --no-dereference --from 0 --reference . build
for folder in "$@"; do
  if [ -e "$folder" ]; then chown --recursive --no-dereference --from 0 --reference . "$folder"; fi
done
