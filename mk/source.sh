#!/usr/bin/env bash
# Makes the source archive of a release: Muster's own files, the Go modules, and Debian's sources of the C libraries in the rendezvous and
# of the container image, in exactly the versions that were used. contributing/development.md says how to link the rendezvous again.
#
#   mk/source.sh build/package
set -euo pipefail

out=${1:?usage: source.sh FOLDER}
if [ -z "$(mk/version.sh)" ]; then
  echo "source: this is no clone, but a source archive already" >&2
  exit 1
fi
repository() { git -c safe.directory="$PWD" "$@"; }
if [ -n "$(repository status --porcelain)" ]; then
  echo "source: commit your changes first: the programs are not made from the last commit" >&2
  exit 1
fi
read -r _ version _ _ _ date < <(bin/gen version)
SOURCE_DATE_EPOCH=$(date --date "$date" +%s)
export SOURCE_DATE_EPOCH
name=muster-${version%,}-source

rm -rf "${out:?}/$name"
repository archive --prefix="$name/" HEAD | tar --extract --directory "$out"
GOFLAGS='' go mod vendor -o "$out/$name/vendor"

# The rendezvous uses only names and numbers of system calls from the kernel's package.
mkdir "$out/$name/debian-sources"
TYPES='deb deb-src' ARCHITECTURES=amd64,arm64 test/tools/apt-suite.sh trixie build/apt/trixie-sources
config=$PWD/build/apt/trixie-sources/apt.conf
cat build/rendezvous/*/packages | LC_ALL=C sort -u >"$out/$name/debian-sources/packages"
grep -v '^linux-libc-dev ' "$out/$name/debian-sources/packages" | while read -r package version; do
  (cd "$out/$name/debian-sources" && APT_CONFIG=$config apt-get -qq source --download-only "$package=$version") || {
    echo "source: Debian's mirror does not have the whole source of $package $version: use another mirror;" \
      "if Debian has a newer version by now, rm -r build/rendezvous, and run make package package-sources again" >&2
    exit 1
  }
done

# The container image has binaries under the GPL.
mkdir "$out/$name/image-sources"
LC_ALL=C sort -u build/image/*/sources >"$out/$name/image-sources/packages"
(cd "$out/$name/image-sources" && APT_CONFIG=$config xargs apt-get -qq source --download-only --only-source <packages) || {
  echo "source: Debian's mirror lacks sources of the container image: use another mirror, or run make package package-sources again" >&2
  exit 1
}
mk/archive.sh "$out" "$name"
rm -r "${out:?}/$name"
