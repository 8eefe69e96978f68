#!/usr/bin/env bash
# Makes each of the named targets, unless it has passed with this commit. A target that fails does not stop the others.
# At the end it prints a table. JOBS targets run at a time. If that is more than one, each writes to FOLDER/TARGET.log.
#
#   mk/resume.sh build/test-long 1 test-race test-package
set -euo pipefail
cd "$(dirname "$0")/.."

usage='usage: resume.sh FOLDER JOBS TARGET...'
folder=${1:?$usage}
jobs=${2:?$usage}
shift 2
if ! commit=$(mk/main-commit.sh 2>&1); then
  echo "resume: all targets run, and no pass is noted, because $commit" >&2
  commit=
fi
mkdir -p "$folder"
rows=$(mktemp -d)
trap 'rm -r "$rows"' EXIT

print_row() { printf '%-32s %-15s %7s\n' "$@"; }

make_target() {
  if ((jobs == 1)); then
    "${MAKE:-make}" --no-print-directory "$1"
    return
  fi
  echo "resume: $1 begins, and writes to $folder/$1.log"
  "${MAKE:-make}" --no-print-directory "$1" &>"$folder/$1.log"
}

resume_target() {
  local stamp=$folder/$1@$commit result=FAILED
  if [ -e "$stamp" ]; then
    print_row "$1" "passed earlier" "$(<"$stamp")" >"$rows/$1"
    echo "resume: $1 has passed with $commit, in $(<"$stamp") s"
    return
  fi
  SECONDS=0
  if make_target "$1"; then result=passed; fi
  print_row "$1" "$result" "$SECONDS" >"$rows/$1"
  echo "resume: $1 has $result after $SECONDS s"
  if [ "$result" = passed ] && [ -n "$commit" ] && [ "$(mk/main-commit.sh)" = "$commit" ]; then echo "$SECONDS" >"$stamp"; fi
}

# Unlike this shell's background jobs, the commands of xargs get Ctrl+C.
definitions=$(declare -p folder jobs commit rows && declare -f print_row make_target resume_target)
xargs --arg-file <(printf '%s\n' "$@") --max-args 1 --max-procs "$jobs" bash -euc "$definitions; resume_target \"\$0\""

print_row TARGET RESULT SECONDS
table=$(cd "$rows" && cat -- "$@")
echo "$table"
failed=$(awk '$2 == "FAILED" { printf " %s", $1 }' <<<"$table")
if [ -n "$failed" ]; then
  echo "resume: these targets failed:$failed" >&2
  exit 1
fi
