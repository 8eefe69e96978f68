#!/usr/bin/env bash
# Makes the package sources of test/e2e/specs/centos7.yaml: RPMs with the names, versions and dependencies that CentOS 7,
# Docker and Kubernetes gave theirs, in three repositories that are each signed with a key of its own. The programs
# inside are real: Kubernetes is conda-forge's. Docker, containerd, runc and chrony are Debian 12's. Packages whose
# programs are in the machines' root already are empty. rpmbuild and createrepo_c are those of the root. Must run as
# root.
#
#   test/e2e/machines/centos7/rpms.sh build/e2e/centos7/root build/e2e/centos7/kubernetes \
#     build/e2e/bin/cni build/e2e/centos7/repositories
#
# Next to its packages each repository has KEY and FINGERPRINT. The repository image has what CentOS's own image comes
# with: layer.sh takes it.
set -euo pipefail

root=$(realpath "${1:?usage: rpms.sh ROOT KUBERNETES CNI TARGET_FOLDER}")
kubernetes=${2:?usage: rpms.sh ROOT KUBERNETES CNI TARGET_FOLDER}
cni=${3:?usage: rpms.sh ROOT KUBERNETES CNI TARGET_FOLDER}
target=${4:?usage: rpms.sh ROOT KUBERNETES CNI TARGET_FOLDER}
here=$(cd "$(dirname "$0")" && pwd)

# As the first process of its own namespaces, so that mounts and processes, gpg's agent too, go with it.
if [ $$ -ne 1 ]; then exec unshare --mount --propagation private --pid --fork --kill-child "$0" "$@"; fi

rm -rf "$target.new"
mkdir -p "$target.new"/{scratch/specs,scratch/debian,base,docker-ce,kubernetes,image}
work=$(realpath "$target.new")/scratch
cp -r --no-preserve=ownership "$here/packages" "$work/files"

# program FILE PACKAGE FOLDER [NAME]
program() { install -D -m 755 "$1" "$work/files/$2/$3/${4:-${1##*/}}"; }

# package REPOSITORY NAME VERSION RELEASE [TAGS [SCRIPTS]]: its files lie in work/files/NAME.
package() {
  local files=$work/files/$2 file
  mkdir -p "$files"
  {
    printf '%s: %s\n' Name "$2" Version "$3" Release "$4" Summary "$2 for the tests of Muster" License Apache-2.0 AutoReqProv no
    printf '%b\n%%description\nMade for tests.\n' "${5:-}"
    printf '%%install\ncp -a /mnt/scratch/files/%s/. %%{buildroot}/\n%b\n%%files\n' "$2" "${6:-}"
    while read -r file; do
      case $file in
        /etc/*) if [ -d "$files$file" ]; then echo "%dir $file"; else echo "%config(noreplace) $file"; fi ;;
        *) echo "$file" ;;
      esac
    done < <(cd "$files" && find . -type f -o -type l -o -type d -empty | sed -n 's/^\.//; /./p' | sort)
  } >"$work/specs/$1.$2.spec"
}

"$here/../../../tools/apt-suite.sh" bookworm "$work/apt"
(cd "$work" && APT_CONFIG=$work/apt/apt.conf apt-get -qq download docker.io containerd runc tini chrony)
for deb in "$work"/*.deb; do dpkg-deb -x "$deb" "$work/debian"; done

reload='%post\nsystemctl daemon-reload >/dev/null 2>&1 || :'
el7='3.el7'
program "$work/debian/usr/sbin/dockerd" docker-ce usr/bin
program "$work/debian/usr/sbin/docker-proxy" docker-ce usr/bin
program "$work/debian/usr/bin/tini-static" docker-ce usr/bin docker-init
package docker-ce docker-ce 19.03.15 $el7 \
  'Epoch: 3\nRequires: container-selinux >= 2:2.74, libcgroup, iptables, docker-ce-cli, containerd.io >= 1.2.2-3' \
  "%pre\ngetent group docker >/dev/null || groupadd --system docker\n$reload"
program "$work/debian/usr/bin/docker" docker-ce-cli usr/bin
package docker-ce docker-ce-cli 19.03.15 $el7 'Epoch: 1'
for name in containerd containerd-shim containerd-shim-runc-v1 containerd-shim-runc-v2 ctr; do
  program "$work/debian/usr/bin/$name" containerd.io usr/bin
done
program "$work/debian/usr/sbin/runc" containerd.io usr/bin
install -D -m 644 "$work/debian/lib/systemd/system/containerd.service" "$work/files/containerd.io/usr/lib/systemd/system/containerd.service"
package docker-ce containerd.io 1.4.13 3.1.el7 'Requires: container-selinux' "$reload"

version=$("$kubernetes/kubeadm" version -o short)
version=${version#v}
program "$kubernetes/kubelet" kubelet usr/bin
install -D -m 644 "$here/../common/layer/usr/lib/systemd/system/kubelet.service" \
  "$work/files/kubelet/usr/lib/systemd/system/kubelet.service"
mkdir -p "$work/files/kubelet/etc/kubernetes/manifests"
package kubernetes kubelet "$version" 0 'Requires: conntrack, ebtables, ethtool, iptables, kubernetes-cni >= 0.7.5, socat' "$reload"
program "$kubernetes/kubeadm" kubeadm usr/bin
package kubernetes kubeadm "$version" 0 \
  'Requires: kubelet >= 1.13.0, kubectl >= 1.13.0, kubernetes-cni >= 0.7.5, cri-tools >= 1.13.0' "$reload"
program "$kubernetes/kubectl" kubectl usr/bin
package kubernetes kubectl "$version" 0
for name in bridge loopback host-local portmap; do program "$cni/$name" kubernetes-cni opt/cni/bin; done
package kubernetes kubernetes-cni 0.8.7 0
package kubernetes cri-tools 1.26.0 0 # empty: kubeadm 1.17 asks for no crictl where Docker runs

program "$work/debian/usr/sbin/chronyd" chrony usr/sbin
program "$work/debian/usr/bin/chronyc" chrony usr/bin
package base chrony 3.4 1.el7 '' "$reload"
package base container-selinux 2.119.2 1.el7 'Epoch: 2'
package base conntrack-tools 1.4.4 7.el7 'Provides: conntrack = 1.4.4-7.el7'
for name in curl-7.29.0 ebtables-2.0.10 ethtool-4.8 gnupg2-2.0.22 ipset-7.1 iptables-1.4.21 ipvsadm-1.27 libcgroup-0.41 socat-1.7.3.2; do
  package base "${name%-*}" "${name##*-}" 1.el7
done

# Scripts ask for /bin/sh, yum for the release, and Muster's step for the package rpm.
package image bash 4.2.46 34.el7 'Provides: /bin/sh'
package image rpm 4.11.3 48.el7
package image centos-release 7 9.2009.1.el7.centos 'Provides: system-release = 7, redhat-release = 7'

cat >"$work/build" <<'IN'
set -eu
export HOME=/mnt/scratch GNUPGHOME=/mnt/scratch/gnupg
mkdir -m 700 "$GNUPGHOME"
for repository in base docker-ce kubernetes image; do
  cd "/mnt/$repository"
  key="Muster's tests: made for the repository $repository"
  gpg --batch --quiet --passphrase '' --quick-generate-key "$key" rsa3072 sign never
  gpg --export --armor "=$key" >KEY
  gpg --with-colons --fingerprint "=$key" | awk -F: '/^fpr/ {print $10; exit}' >FINGERPRINT
  for spec in /mnt/scratch/specs/"$repository".*.spec; do
    rpmbuild --quiet --target x86_64 --define '_topdir /mnt/scratch/top' --define "_rpmdir /mnt/$repository" \
      --define 'debug_package %{nil}' --define '__os_install_post %{nil}' --define '_build_id_links none' \
      --define '_binary_payload w1.gzdio' -bb "$spec"
  done
  rpmsign --define '__gpg /usr/bin/gpg' --define "_gpg_name =$key" --addsign x86_64/*.rpm
  createrepo_c --quiet --compatibility .
done
IN
mount --bind "$target.new" "$root/mnt"
mount -t proc proc "$root/proc"
if ! chroot "$root" /bin/sh /mnt/scratch/build >"$work/log" 2>&1; then
  cat "$work/log" >&2
  exit 1
fi
rm -rf --one-file-system "$work"

rm -rf "$target.old"
[ ! -e "$target" ] || mv "$target" "$target.old"
mv "$target.new" "$target"
rm -rf "$target.old"
