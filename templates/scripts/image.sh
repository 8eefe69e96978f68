# shellcheck shell=bash
# Bakes an image: runs all steps once, on a machine that has booted or in a chroot. Unlike the first boot it gives up,
# because a pipeline waits for it.
set -o pipefail
export LC_ALL=C
umask 022
exec 3>&1
# shellcheck disable=SC2034 # the steps read BAKES
RUN=/run/muster-image BAKES=yes

# There is no console, login screen or rendezvous.
say() { echo "muster: $*" >&3; }
status() { :; }
tell() { :; }

# The running kernel may be the host's. What counts is the newest one of the image, which a container's does not have.
kernels() {
  local folder
  for folder in /lib/modules/*; do
    if [[ -e $folder/vmlinuz || -e /boot/vmlinuz-${folder##*/} ]]; then echo "${folder##*/}"; fi
  done | sort -V
}
uname() { if [[ $1 == -r && $(kernels) ]]; then kernels | tail -n 1; else command uname "$@"; fi; }
in_container() { [[ ! $(kernels) ]]; }

# refuse TEXT [EXIT CODE]: ends the script, also if the text cannot be written.
refuse() {
  echo "muster: nothing was changed: $1" >&2
  exit "${2:-1}"
}

usage() {
  printf '%s\n' "Usage: bash ${0##*/} [--erase-this-machine]" "" \
    "Turns the machine or chroot in which it runs into an image for Kubernetes nodes. Run it as root, in a blank system." \
    "It installs packages and pulls container images. Then it ERASES the SSH host keys, the machine-id, the hostname," \
    "cloud-init's state and network settings, all logs, and the authorized_keys of root and of the user who ran sudo." "" \
    "Except under Packer and in an unused chroot, it lists what it would erase, and stops. At a terminal it asks instead." \
    "It always refuses a node of a cluster." "" \
    "  --erase-this-machine   confirm that this machine is to become an image" \
    "  -h, --help             print this help, and change nothing" "" \
    "Environment: MUSTER_PULL names further container images, MUSTER_SKIP those to leave out, and MUSTER_FILES a folder" \
    "with files for this run only. Muster's docs/boot/images.md also explains the variables for logins and proxies."
}

# unset_secrets: names the variables for what the spec has, and this script has not. Each of SECRETS is a name and its
# meaning.
unset_secrets() {
  local secret name
  for secret in "${SECRETS[@]}"; do
    name=${secret%% *}
    if [[ ! ${!name} ]]; then say "  $name is not set: ${secret#* }"; fi
  done
}

# shellcheck disable=SC2154 # the variables are the runner's
report() {
  say "$LABEL: FAILED at try $try of 3 (exit $rc): $TITLE"
  say "  what to do: $ADVICE"
  unset_secrets
  if ((try == 3)); then say "the image is not ready. The script goes on here when it is run again" && exit 1; fi
}

told_to_erase=
for argument; do
  case $argument in
  -h | -help | --help | help)
    usage
    exit 0
    ;;
  --erase-this-machine) told_to_erase=yes ;;
  *) refuse "this script does not know the argument $(printf %q "$argument"). --help lists its arguments" 2 ;;
  esac
done

((EUID == 0)) || refuse "run this script as root, in the machine or chroot that becomes the image"
for sign in /etc/muster/node.conf "$STATE/bootstrap.done" /etc/kubernetes/{kubelet,admin}.conf /var/lib/{kubelet/pods,etcd/member}; do
  [[ ! -e $sign ]] || refuse "this machine is a node of a cluster, or has begun to become one: it has $sign. Bake a blank machine"
done
[[ -d /etc/cloud ]] || refuse "this system has no cloud-init, so its clones would not read their user-data. Begin with a cloud image"
[[ -e /proc/self/fd/1 && -e /dev/fd/1 ]] || refuse "mount /proc, /sys and /dev in the chroot first"

# A proxy in the environment, also an empty one, takes the place of the spec's.
if [[ ${http_proxy+y}${https_proxy+y}${HTTP_PROXY+y}${HTTPS_PROXY+y} ]]; then
  HTTP_PROXY=${http_proxy-$HTTP_PROXY} HTTPS_PROXY=${https_proxy-$HTTPS_PROXY} NO_PROXY=${no_proxy-$NO_PROXY}
else
  proxy_settings
fi
settings
load_conf /dev/null
is=$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')
[[ $is == "$ARCHITECTURE" ]] || refuse "this machine is $is, and the script is for $ARCHITECTURE"
is=$(other_system)
if [[ $(other_system any-release) && $MUSTER_ANY_SYSTEM != yes ]]; then
  refuse "$is. Begin with the cloud image that gen profiles NAME prints. If this system works like it, set MUSTER_ANY_SYSTEM to yes"
fi
if [[ $is ]]; then say "warning: $is"; fi
# shellcheck disable=SC2034 # the steps use it
CRI_SOCKET=$RUN/runtime.sock
export DOCKER_HOST=unix://$RUN/runtime.sock DOCKER_CONFIG=$RUN/client

signs=$(signs_of_use)
if [[ $signs && ! $told_to_erase ]] && ! built_by_packer; then stop_at_signs "$signs"; fi

mkdir -p "$STATE" && exec 9<"$STATE" || exit
flock -n 9 || refuse "this script runs already"
tidy() { end_runtime && give_back && rm -rf --one-file-system "$RUN"; }
tidy && mkdir -m 0700 "$RUN" || exit # after a run that was killed
trap 'tidy || exit 1' EXIT
run_steps ''
say "the image is ready for Kubernetes $KUBERNETES_VERSION. Switch the machine off: its next start makes a clone of it"
