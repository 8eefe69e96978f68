#!/usr/bin/env bash
# Prints the line that internal/base/version reads: the commit of this clone, its date, its tag, and +dirty if files were
# changed. Prints nothing if this is no clone: a source archive brings the line with it.
set -euo pipefail

if [ ! -e .git ] || ! command -v git >/dev/null; then exit 0; fi

# git refuses a clone of another user, because its settings can run programs. Whoever calls make here runs that user's
# programs anyway.
clone() { git -c safe.directory="$PWD" "$@"; }

# A case that writes its result must not change the gen of another case that still runs.
changed=$(clone status --porcelain -- ':!test/e2e/results')
commit=$(clone log -1 --format='%H %cI')
tag=$(clone describe --tags --match 'v[0-9]*' 2>/dev/null) || tag= # git before 2.35 has no format for this
echo "$commit $tag${changed:+ +dirty}"
