#!/usr/bin/env bash
# Makes each of the named targets, unless it has passed with this commit. A target that fails does not stop the others.
# At the end it prints a table.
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
rows=()
for target; do
  stamp=$folder/$target@$commit
  if [ -e "$stamp" ]; then
    echo "resume: $target has passed with $commit, in $(<"$stamp") s"
    rows+=("$target" "passed earlier" "$(<"$stamp")")
    continue
  fi
  SECONDS=0
  if ! "${MAKE:-make}" --no-print-directory "$target"; then
    failed+=("$target")
    rows+=("$target" FAILED "$SECONDS")
    continue
  fi
  rows+=("$target" passed "$SECONDS")
  if [ -n "$commit" ] && [ "$(mk/main-commit.sh)" = "$commit" ]; then echo "$SECONDS" >"$stamp"; fi
done
printf '%-32s %-15s %7s\n' TARGET RESULT SECONDS "${rows[@]}"
if [ ${#failed[@]} -gt 0 ]; then
  echo "resume: these targets failed: ${failed[*]}" >&2
  exit 1
fi
