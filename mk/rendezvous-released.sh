#!/usr/bin/env bash
# Unpacks the source of an earlier release's rendezvous, which the tests run together with today's, into a folder. A shallow clone does
# not have the commit: then the source comes from the copy that is committed, and the script says so.
#
#   mk/rendezvous-released.sh adb4383 build/rendezvous/released/adb4383/source
#   mk/rendezvous-released.sh --copy adb4383       # writes the copy anew
set -euo pipefail

usage='usage: rendezvous-released.sh [--copy] COMMIT [FOLDER]'
# archive COMMIT: the first releases lack some of the packages, or have them in other folders.
archive() {
  local later
  mapfile -t later < <(git ls-tree -d --name-only "$1" internal/{backup,base,durable,fault,shell,version})
  git archive --format=tar "$1" go.mod go.sum cmd/rendezvous internal/rendezvous internal/secrets/credential "${later[@]}" \
    templates/scripts/lib.sh templates/scripts/bootstrap/worker.sh
}

if [[ ${1:-} == --copy ]]; then
  archive "${2:?$usage}" | tar --delete --wildcards '*_test.go' '*/testdata/*' | gzip --best --no-name >"cmd/rendezvous/testdata/$2.tar.gz"
  exit
fi
commit=${1:?$usage}
folder=${2:?$usage}
copy=cmd/rendezvous/testdata/$commit.tar.gz

rm -rf "$folder"
mkdir -p "$folder"
if git cat-file -e "$commit^{commit}" 2>/dev/null; then
  archive "$commit" | tar -x -C "$folder"
elif [[ -e $copy ]]; then
  echo "rendezvous-released: commit $commit is not in this clone; its source comes from $copy"
  tar -xzf "$copy" -C "$folder"
else
  echo "rendezvous-released: commit $commit is not in this clone, and there is no $copy: run git fetch --unshallow" >&2
  exit 1
fi
