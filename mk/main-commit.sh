#!/usr/bin/env bash
# Prints the commit that is checked out, if it is on main and no file has changed. Otherwise it says why not, and fails.
# The results of end-to-end cases may have changed, because a run writes them one after the other.
set -euo pipefail
cd "$(dirname "$0")/.."

# The cases run as root, in a clone that may be somebody else's.
git=(git -c safe.directory="$(pwd -P)" --no-optional-locks)
changed=$("${git[@]}" status --porcelain --untracked-files=normal -- ':!test/e2e/results')
if [ -n "$changed" ]; then
  printf 'these changes are not committed:\n%s\n' "$changed" >&2
  exit 1
fi
commit=$("${git[@]}" rev-parse --short=12 HEAD)
if ! "${git[@]}" merge-base --is-ancestor HEAD main; then
  echo "the commit $commit is not on the branch main" >&2
  exit 1
fi
echo "$commit"
