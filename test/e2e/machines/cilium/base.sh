#!/usr/bin/env bash
# Lays together what the image of Cilium's agent has besides its programs: clang and the other programs that the agent
# and the containers of its chart call, and from Cilium's module the sources that clang compiles for the kernel, and
# the chart's scripts. Cilium's own image has clang 19 too (images/runtime/Dockerfile). Must run as root.
#
#   test/e2e/machines/cilium/base.sh FOLDER_OF_THE_MODULE build/e2e/cilium/base
set -euo pipefail

module=${1:?usage: base.sh FOLDER_OF_THE_MODULE TARGET_FOLDER}
target=${2:?usage: base.sh FOLDER_OF_THE_MODULE TARGET_FOLDER}

"${0%/*}"/../common/base.sh "$target" clang-19 bash coreutils findutils grep iproute2 mount util-linux

# What compiles programs for this machine, and not for the kernel, is four fifths of clang's packages.
rm -rf "$target"/usr/{include,lib/gcc,lib/llvm-19/lib/clang} "$target"/usr/lib/*/*.a
mkdir -p "$target/usr/local/bin" # no package has it
ln -s ../../lib/llvm-19/bin/clang "$target/usr/local/bin/clang"
mkdir -p "$target/var/lib/cilium"
cp -r --no-preserve=ownership,mode "$module/bpf" "$target/var/lib/cilium/"
rm -rf "$target"/var/lib/cilium/bpf/{tests,complexity-tests}
install -m 0755 "$module"/plugins/cilium-cni/{install-plugin,cni-uninstall}.sh "$module/images/cilium/init-container.sh" "$target/"

# Without a warning, as the agent calls it.
chroot "$target" /usr/local/bin/clang --version >/dev/null
