#!/usr/bin/env bash
# Builds gen of an earlier release from git's history, with that release's rendezvous for amd64.
#
#   test/e2e/machines/apply/released.sh adb4383 build/rendezvous/released/adb4383/rendezvous build/e2e/apply/released/adb4383/gen
#
# It leaves the compiler's optimizations out, to save time, unless OPTIMIZE is set.
set -euo pipefail

usage='usage: released.sh COMMIT RENDEZVOUS TARGET'
commit=${1:?$usage}
rendezvous=${2:?$usage}
target=$(realpath --canonicalize-missing "${3:?$usage}")

if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
  echo "released: commit $commit is not in this clone: run git fetch --unshallow" >&2
  exit 1
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
git archive "$commit" | tar -x -C "$work"
gzip --no-name <"$rendezvous" >"$work/internal/rendezvous/binaries/builds/rendezvous-amd64.gz"
flags=(-trimpath -buildvcs=false -ldflags '-s -w')
if [ -z "${OPTIMIZE:-}" ]; then flags+=('-gcflags=muster/...=-N -l -dwarf=false'); fi
GOWORK=off CGO_ENABLED=0 go -C "$work" build "${flags[@]}" -o "$target" ./cmd/gen
