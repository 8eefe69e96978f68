#!/usr/bin/env bash
# Installs a deb of Muster in a fresh Debian 12, does the main job there as an ordinary user, and removes the package. Must run as root.
#
#   test/repo/package.sh build/test-package/muster_*_amd64.deb
set -euo pipefail

deb=$(realpath "${1:?usage: package.sh DEB}")
mirror=$(test/tools/debian-mirror.sh)
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
unshare --mount mmdebstrap --quiet --mode=root --variant=essential --aptopt='Acquire::Languages "none"' --dpkgopt=force-unsafe-io \
  bookworm "$root" "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror bookworm main"

fail() { echo "package: $*" >&2; exit 1; }
inside() { chroot "$root" "$@"; }
user() { chroot --userspec=1000:1000 "$root" env -i HOME=/home/user PATH=/usr/bin:/bin sh -euc "cd; $1"; }

files() { (cd "$root" && find . -path ./proc -prune -o -path ./var -prune -o -print | LC_ALL=C sort); }
install -d -o 1000 -g 1000 "$root/home/user"
before=$(files)

cp "$deb" "$root/muster.deb"
inside dpkg --install /muster.deb >/dev/null
rm "$root/muster.deb"
user 'gen version | grep -Eq "^gen v[^ ]+, commit [0-9a-f]{40} of 20"' || fail "gen version does not tell the release"
user 'gen init cluster.yaml && gen check && gen -out deep/out && gen diff -out deep/out' || fail "the main job fails"
user 'test -s deep/out/nodes/k8s-master/seed.iso && test -s cluster.secrets' || fail "there are no documents"
user 'gen licenses | grep -q "GNU LESSER GENERAL PUBLIC LICENSE"' || fail "the licences are incomplete"
for file in man/man1/gen.1.gz man/man1/gen-diff.1.gz bash-completion/completions/gen zsh/vendor-completions/_gen \
  fish/vendor_completions.d/gen.fish doc/muster/copyright doc/muster/docs/reference/generated/spec.md; do
  [ -s "$root/usr/share/$file" ] || fail "/usr/share/$file is missing"
done

inside dpkg --purge muster >/dev/null
rm -r "$root"/home/user/{*,.[!.]*} 2>/dev/null || true
left=$(comm -13 <(echo "$before") <(files))
[ -z "$left" ] || fail "left after the package was removed: $left"
echo "package: $(basename "$deb") was installed, used and removed"
