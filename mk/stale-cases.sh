#!/usr/bin/env bash
# Prints those of the named end-to-end cases that have not passed with today's code, each with the reason.
#
#   mk/stale-cases.sh Debian12_Tutorial CentOS7_Tutorial
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/.."

# Every case boots what gen renders, so all of the product counts for each. So do the machines and specs of the
# harness. Of its Go code, only what a case can reach counts for that case.
product=(cmd/gen cmd/rendezvous internal profiles templates examples go.mod go.sum 'mk/rendezvous*'
  ':!*_test.go' ':!*/testdata/*' ':!*.md' ':!examples/terraform')
harness=(test/e2e test/tools/{containerd,coreos,packer.sh} mk/e2e.mk ':!test/e2e/'{results,netboot,terraform,charts}
  ':(exclude,glob)test/e2e/*.go' ':!*.md' test/support/qemutest)

changed_since() {
  git diff --name-only "$1" -- "${product[@]}"
  git diff --name-only "$1" -- "${harness[@]}"
  git ls-files --others --exclude-standard -- "${product[@]}"
  git ls-files --others --exclude-standard -- "${harness[@]}"
}

scratch=$(mktemp -d)
trap 'rm -r "$scratch"' EXIT
go build -o "$scratch/reach" test/tools/reach/main.go

# changed_declarations COMMIT CASE: prints the names in the harness whose code the case reaches, and that have changed.
changed_declarations() {
  if [ ! -d "$scratch/$1" ]; then git archive --prefix="$1/" "$1" test/e2e | tar -xC "$scratch"; fi
  {
    "$scratch/reach" "$scratch/$1/test/e2e" "Test$2"
    "$scratch/reach" test/e2e "Test$2"
  } | sort | uniq -u | sed -n 's| .*| in test/e2e|p' | uniq
}

code_blocks() { awk '/^ *```/ { inside = !inside } inside'; }

# changed_pages COMMIT CASE: a case runs the code blocks of the pages that it names. Their other text does not count.
changed_pages() {
  local page reached
  reached=$("$scratch/reach" test/e2e "Test$2")
  for page in README.md docs/*.md; do
    grep -qxF "${page##*/}" <<<"$reached" || continue
    # A page that is new since that commit has no blocks there.
    cmp --silent <(git show "$1:$page" 2>/dev/null | code_blocks) <(code_blocks <"$page") || echo "$page"
  done
}

for name; do
  result=test/e2e/results/$name.json
  if [ ! -f "$result" ]; then
    echo "$name: it has no result"
    continue
  fi
  commit=$(sed -n 's/.*"commit": "\([^"]*\)".*/\1/p' "$result")
  if ! git merge-base --is-ancestor "$commit" HEAD 2>/dev/null; then
    echo "$name: its commit $commit is not in this history"
    continue
  fi
  changed=$(changed_since "$commit"; changed_declarations "$commit" "$name"; changed_pages "$commit" "$name")
  if [ -n "$changed" ]; then
    echo "$name: changed since $commit: ${changed%%$'\n'*} ($(wc -l <<<"$changed") in all)"
  fi
done
