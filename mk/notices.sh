#!/usr/bin/env bash
# Prints the licences of everything that is inside gen and the rendezvous: Go itself, all Go modules on all systems, and
# the C libraries of the rendezvous, which are in the file C_NOTICES.
#
#   mk/notices.sh build/rendezvous/amd64/notices
set -euo pipefail

c_notices=${1:?usage: notices.sh C_NOTICES}

# Prints lines with a module, its version, its folder, and the folder of a package that is used.
packages() {
  local used='{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}} {{or .Dir "vendor"}} {{$.Dir}}{{end}}{{end}}'
  for system in linux darwin; do
    GOFLAGS='' GOOS=$system CGO_ENABLED=0 go list -deps -f "$used" ./cmd/gen
  done
  GOFLAGS='' GOOS=linux CGO_ENABLED=1 go list -deps -tags libsqlite3,netgo,osusergo -f "$used" ./cmd/rendezvous
}

# A package's texts can be in its own folder, or in those above it up to the module's.
texts() {
  while read -r module version top folder; do
    [ "$top" != vendor ] || top=$PWD/vendor/$module # in the source archive of a release
    while :; do
      find "$folder" -maxdepth 1 -type f -regextype egrep \
        -iregex '.*/(un)?(licen[sc]e|copying|copyright|notice|patents)([-._][^/]*)?' ! -name '*.go' \
        -printf "$module $version %P %p\n"
      [ "$folder" != "$top" ] || break
      folder=$(dirname "$folder")
    done
  done
}

found=$(packages | LC_ALL=C sort -u | texts | LC_ALL=C sort -u)
missing=$(comm -23 <(packages | cut -d ' ' -f 1 | LC_ALL=C sort -u) <(cut -d ' ' -f 1 <<<"$found" | LC_ALL=C sort -u))
if [ -n "$missing" ]; then
  echo "notices: no licence was found in:" "$missing" >&2
  exit 1
fi

echo 'gen and the rendezvous contain the works below. Each comes with its licence.'
go_texts=$(go env GOROOT)
if [ ! -e "$go_texts/LICENSE" ]; then # a distribution's Go lacks them, and Go's own modules have the same texts
  go_texts=$(go list -f '{{.Dir}}' golang.org/x/sys/unix)/..
fi
for file in LICENSE PATENTS; do
  printf '\n=== Go %s: %s\n\n' "$(go env GOVERSION)" "$file"
  cat "$go_texts/$file"
done
while read -r module version name file; do
  printf '\n=== %s %s: %s\n\n' "$module" "$version" "$name"
  cat "$file"
done <<<"$found"
printf '\n'
cat "$c_notices"
# Debian's files refer to long licences by their path on every Debian system.
grep -o '/usr/share/common-licenses/[A-Za-z0-9.-]*[A-Za-z0-9]' "$c_notices" | LC_ALL=C sort -u | while read -r file; do
  printf '\n=== %s\n\n' "$file"
  cat "$file"
done
