#!/usr/bin/env bash
# Makes each of the named targets, unless it has passed with this commit. A target that fails does not stop the others.
#
#   mk/resume.sh build/test-long test-race test-package
set -euo pipefail
cd "$(dirname "$0")/.."

folder=${1:?usage: resume.sh FOLDER TARGET...}
shift
if ! commit=$(mk/main-commit.sh 2>&1); then
  echo "resume: all targets run, and no pass is noted, because $commit" >&2
  commit=
fi

mkdir -p "$folder"
failed=()
for target; do
  stamp=$folder/$target@$commit
  if [ -e "$stamp" ]; then
    echo "resume: $target has passed with $commit, in $(<"$stamp") s"
    continue
  fi
  SECONDS=0
  if ! "${MAKE:-make}" --no-print-directory "$target"; then
    failed+=("$target")
  elif [ -n "$commit" ] && [ "$(mk/main-commit.sh)" = "$commit" ]; then
    echo "$SECONDS" >"$stamp"
  fi
done
if [ ${#failed[@]} -gt 0 ]; then
  echo "resume: these targets failed: ${failed[*]}" >&2
  exit 1
fi
