#!/usr/bin/env bash
# Lays together what CentOS 7's image has and the Debian root has not: rpm's database, curl's old habits, and the
# archives of container images, which the spec preloads because no registry can be reached. Must run as root.
#
#   test/e2e/machines/centos7/layer.sh build/e2e/centos7/root build/e2e/centos7/repositories \
#     build/e2e/centos7/images build/e2e/centos7/layer
set -euo pipefail

root=$(realpath "${1:?usage: layer.sh ROOT REPOSITORIES IMAGES TARGET_FOLDER}")
repositories=${2:?usage: layer.sh ROOT REPOSITORIES IMAGES TARGET_FOLDER}
images=${3:?usage: layer.sh ROOT REPOSITORIES IMAGES TARGET_FOLDER}
target=${4:?usage: layer.sh ROOT REPOSITORIES IMAGES TARGET_FOLDER}
here=$(cd "$(dirname "$0")" && pwd)

# A mount namespace of its own takes the mounts with it.
if [ "${LAYER_INSIDE:-}" != yes ]; then LAYER_INSIDE=yes exec unshare --mount --propagation private "$0" "$@"; fi

rm -rf "$target.new"
mkdir -p "$target.new"/{usr/bin,var/lib/rpm,opt}
cp -r --no-preserve=ownership "$here/layer/." "$target.new"
ln -s dnf "$target.new/usr/bin/yum"
cp -rl "$images" "$target.new/opt/images"

mount --bind "$target.new/var/lib/rpm" "$root/mnt"
mount --bind "$repositories/image/x86_64" "$root/media"
chroot "$root" sh -ec 'rpm --dbpath /mnt --initdb && rpm --dbpath /mnt --install --force-debian --nosignature /media/*.rpm'

rm -rf "$target.old"
[ ! -e "$target" ] || mv "$target" "$target.old"
mv "$target.new" "$target"
rm -rf "$target.old"
