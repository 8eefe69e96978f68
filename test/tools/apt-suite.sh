#!/usr/bin/env bash
# Writes an apt configuration of its own for one Debian suite, so that packages of another release can be downloaded on
# this machine, without root and without touching /etc/apt or /var/lib/apt.
#
#   [TYPES="deb deb-src"] [ARCHITECTURES=amd64,arm64] test/tools/apt-suite.sh trixie build/apt/trixie
#   APT_CONFIG=build/apt/trixie/apt.conf apt-get download docker.io
#
# The mirror is that of debian-mirror.sh, and the suite's signature is checked with Debian's keys.
set -euo pipefail

suite=${1:?usage: apt-suite.sh SUITE FOLDER}
mkdir -p "${2:?usage: apt-suite.sh SUITE FOLDER}"
folder=$(cd "$2" && pwd)
architectures=${ARCHITECTURES:-$(dpkg --print-architecture)}
mirror=$("$(dirname "$0")"/debian-mirror.sh)

mkdir -p "$folder"/{lists/partial,cache/archives/partial,state,sources}
touch "$folder/state/status"
trap '[ $? = 0 ] || rm -f "$folder/apt.conf"' EXIT # or make would take the lists to be there

keyring=/usr/share/keyrings/debian-archive-keyring.gpg
if [ "$suite" = trixie ]; then # Ubuntu's copy of that file can be older than Debian 13
  keyring=$folder/keys.asc
  cp "$(dirname "$0")"/../../internal/download/debian/keys.asc "$keyring"
fi
cat >"$folder/sources/$suite.sources" <<EOF
Types: ${TYPES:-deb}
URIs: $mirror
Suites: $suite
Components: main
Architectures: ${architectures//,/ }
Targets: Packages Sources
Signed-By: $keyring
EOF
cat >"$folder/apt.conf" <<EOF
Dir::Etc::SourceList "/dev/null";
Dir::Etc::SourceParts "$folder/sources";
Dir::Etc::Preferences "/dev/null";
Dir::Etc::PreferencesParts "/dev/null";
Dir::State "$folder/state";
Dir::State::Lists "$folder/lists";
Dir::State::Status "$folder/state/status";
Dir::Cache "$folder/cache";
APT::Architecture "${architectures%%,*}";
APT::Architectures "$architectures";
APT::Sandbox::User "$(id -un)";
Acquire::Languages "none";
EOF
# The machine's hooks, such as that of Ubuntu's command-not-found, are about its own lists.
printf '#clear APT::Update::%s;\n' Pre-Invoke Post-Invoke Post-Invoke-Success >"$folder/no-hooks.conf"
if ! APT_CONFIG=$folder/apt.conf apt-get -qq -c "$folder/no-hooks.conf" -o APT::Update::Error-Mode=any update; then
  echo "apt-suite: cannot read the lists of Debian $suite: check the network, or set DEBIAN_MIRROR to the URL of another mirror" >&2
  exit 1
fi
