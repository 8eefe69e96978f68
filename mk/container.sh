#!/usr/bin/env bash
# Builds bin/gen for this computer in a container of Debian, with Docker or Podman. The container gets a copy of the
# clone on stdin and returns gen on stdout, so it needs no mount and leaves no file of root's. It runs on macOS' bash 3.
#
#   mk/container.sh
set -euo pipefail

engine=$(command -v docker || command -v podman) || {
  echo "container: install Docker or Podman first" >&2
  exit 1
}
system=$(uname -s | tr '[:upper:]' '[:lower:]')
architecture=$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')

# shellcheck disable=SC2016 # for the container's shell
build='mkdir muster && cd muster && tar -xof - &&
  { apt-get -qq update && apt-get -qq install --yes --no-install-recommends make git ca-certificates &&
    make build GEN_OS="$1" GEN_ARCH="$2" GEN_STAMP="$3"; } >&2 </dev/null && cat bin/gen'

# The sources only: the clone may also have a cluster's secrets and boot configs.
sources=(Makefile go.mod go.sum cmd internal mk profiles templates test/tools)
if [ -d vendor ]; then sources+=(vendor); fi

mkdir -p bin
trap 'rm -f bin/gen.new' EXIT
COPYFILE_DISABLE=1 tar -cf - "${sources[@]}" |
  "$engine" run --rm -i -w /tmp debian:13 sh -c "$build" sh "$system" "$architecture" "$(mk/version.sh)" >bin/gen.new
chmod 755 bin/gen.new
mv bin/gen.new bin/gen
echo "container: built bin/gen for $system on $architecture"
