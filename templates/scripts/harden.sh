#!/bin/bash
# harden.sh ROLE: sets the modes and owners that the CIS benchmark asks for. It runs before each start of the kubelet.
set -e
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
config=/var/lib/kubelet/config.yaml
data=/var/lib/etcd
if [[ ! -e $config ]]; then exit 0; fi # kubeadm has not run, and the disks may not be mounted yet

# A masked unit is a link to /dev/null, which is no regular file.
for file in "$config" /{etc,usr/lib,lib}/systemd/system/kubelet.service{,.d/10-kubeadm.conf}; do
  if [[ ! -f $file || $(stat -Lc %a "$file") == [46]00 ]]; then continue; fi
  if [[ -w $file ]]; then chmod 600 "$file"; else echo "$file keeps its mode: its file system is read-only"; fi
done

if [[ $1 != control-plane ]]; then exit 0; fi
mkdir -p "$data"
chmod 700 "$data"
# etcd runs as root, whoever owns the folder. If it has another owner, etcd may run as that user.
if [[ $(stat -Lc %u "$data") == 0 ]]; then
  getent group etcd >/dev/null || groupadd --system etcd
  getent passwd etcd >/dev/null || useradd --system --gid etcd --no-create-home --home-dir /nonexistent --shell /sbin/nologin etcd
  chown etcd:etcd "$data"
fi
