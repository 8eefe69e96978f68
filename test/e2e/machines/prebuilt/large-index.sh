#!/usr/bin/env bash
# Writes Debian 12's list of packages as Packages and Packages.xz, so that make bench-boot has an index of real size.
# Each package gets another name, and loses the fields for which apt or gen mirror would select it.
set -euo pipefail

target=${1:?usage: large-index.sh TARGET_FOLDER}
"$(dirname "$0")"/../../../tools/install-missing.sh xz-utils
rm -rf "$target.new"
"$(dirname "$0")"/../../../tools/apt-suite.sh bookworm "$target.new/apt"
/usr/lib/apt/apt-helper cat-file "$target.new"/apt/lists/*_Packages* |
  sed -E 's/^Package: /&unused-/; /^(Provides|Priority|Essential|Important|Protected):/d' >"$target.new/Packages"
xz --keep "$target.new/Packages"
rm -rf "$target.new/apt" "$target"
mv "$target.new" "$target"
