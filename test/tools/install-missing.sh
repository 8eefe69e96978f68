#!/usr/bin/env bash
# Installs those of the named Debian packages that are missing, and nothing when none is. Asks for root only when it has something to do.
# It never removes a package. One that another package provides is not missing, as with runc and Docker's containerd.io.
#
#   test/tools/install-missing.sh shellcheck xorriso
set -euo pipefail

# shellcheck disable=SC2016 # for dpkg-query
present=$(dpkg-query --show --showformat '${db:Status-Status} ${Package}, ${Provides}\n' 2>/dev/null |
  sed -n 's/ ([^)]*)//g; s/^installed //p' | tr -s ', ' '\n') || true
missing=()
for package in "$@"; do
  grep -qxF "$package" <<<"$present" || missing+=("$package")
done
if [ ${#missing[@]} -eq 0 ]; then
  echo "test-deps: nothing to install, all $# packages are there"
  exit 0
fi
"$(dirname "$0")"/../../mk/system.sh
# apt fails while another apt runs, so the jobs of a parallel make take turns. A service that a package starts must not inherit the lock.
exec 9<"$0"
flock 9
echo "test-deps: installing ${missing[*]} with apt-get"
as_root=()
[ "$(id -u)" -eq 0 ] || as_root=(sudo)
install=(install --yes --no-install-recommends -o APT::Get::AutomaticRemove=false "${missing[@]}")
"${as_root[@]}" apt-get -qq update
removed=$(apt-get -qq --simulate "${install[@]}" | sed -nE 's/^(Remv|Purg) ([^ ]*).*/\2/p' | xargs)
if [ "$removed" ]; then
  echo "test-deps: nothing was installed, because apt would remove $removed. Use a VM or a container (make build-in-container)," \
    "or accept that with: sudo apt-get install ${missing[*]}" >&2
  exit 1
fi
"${as_root[@]}" env DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 apt-get -qq --no-remove "${install[@]}" 9<&-
