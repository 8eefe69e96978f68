#!/usr/bin/env bash
# Prints the URI of a Debian archive, so that no mirror is named in the project. That is $DEBIAN_MIRROR, or the one that
# this machine's apt uses. Ubuntu's apt uses none, but its package python-apt-common knows where Debian's is.
# shellcheck disable=SC2016 # $(...) are apt's own placeholders
set -euo pipefail

of_apt() { apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Origin: Debian' 'Label: Debian' | sort -u | sed -n 1p; }

# Before the first `apt-get update` the origin of a source is not known. Many archives of others end in /debian too.
of_sources() {
  apt-get indextargets --no-release-info --format '$(RELEASE) $(REPO_URI)' 'Created-By: Packages' 'Component: main' |
    sed -En 's,^(bookworm|trixie|forky|sid) ([a-z]+://[^/]+/debian/|mirror\+file:.*)$,\2,p' | sed -n 1p
}

of_python_apt() {
  local template
  "$(dirname "$0")"/install-missing.sh python-apt-common ca-certificates >&2 || return 0
  template=$(dpkg-query --listfiles python-apt-common | grep '/Debian\.info$') || return 0
  awk '$1 == "Suite:" { suite = $2 } suite == "stable" && $1 == "BaseURI:" { print $2; exit }' "$template"
}

mirror=${DEBIAN_MIRROR:-$(of_apt)}
mirror=${mirror:-$(of_sources)}
mirror=${mirror:-$(of_python_apt)}
if [ -z "$mirror" ]; then
  echo "neither apt nor the package python-apt-common knows an archive of Debian: set DEBIAN_MIRROR to the URL of one" \
    "from https://www.debian.org/mirror/list. Do not add it to this machine's apt sources" >&2
  exit 1
fi
printf '%s\n' "$mirror"
