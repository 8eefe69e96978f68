# shellcheck shell=bash
# Plays a control plane in the folder $HOME, with the files that gen renders and the real scripts.
cd "$HOME" || exit
exec 4>&1 &>log
PATH=$TOOLS/$HELM/bin:$TOOLS/usr/bin:$ROOT/bin:$PATH

wrong() { echo "WRONG: $*" | tee /dev/fd/4; }
must() { "$@" || wrong "this failed: $*"; }
same() { [[ $2 == "$3" ]] || wrong "$1: got '$2', want '$3'"; }

# says TEXT COMMAND...
says() { grep -qE "$1" <<<"$("${@:2}" 2>&1 | tee said)" || wrong "${*:2} does not say '$1', but: $(<said)"; }

# spec LINE...
spec() {
  printf '%s\n' 'apiVersion: muster/v1' 'kind: Cluster' 'metadata: {name: k8s}' 'spec:' >cluster.yaml
  printf '  %s\n' 'profile: debian12-containerd' 'nodes: [{name: cp1, role: control-plane, address: 10.9.0.11}]' "$@" >>cluster.yaml
}

# chart FOLDER VERSION
chart() {
  mkdir -p "$1"/{crds,templates}
  printf 'apiVersion: v2\nname: %s\nversion: %s\n' "${1##*/}" "$2" >"$1/Chart.yaml"
}

render() {
  rm -rf out
  gen -spec cluster.yaml -out out &>rendered || wrong "$(<rendered)"
  sed "s|/etc/muster/|$HOME/out/nodes/cp1/files&|g" out/nodes/cp1/files/etc/muster/node.conf >node.conf
}

# on_machine FUNCTION ARGUMENT...: it is a new shell, because bash ignores set -e in a condition. JOB may set the
# variables of a job.
on_machine() {
  mkdir -p state run
  bash -ec 'step() { :; }
    for file in lib shorthands fetch control-plane addons crds crd-upgrades render-chart apply/addons; do
      . "$ROOT/templates/scripts/$file.sh"
    done
    . ./node.conf
    STATE=$HOME/state APPLY=$HOME/state SCRATCH=$HOME/run/addon
    eval "$JOB"
    set -o pipefail
    "$@"' bash "$@" 3>&1
}

# as_gen ACTION NAMESPACE/RELEASE: does gen's part of an upgrade, as driver_test.go describes.
as_gen() { DRIVER_ACTION=$1 DRIVER_RELEASE=$2 "$TEST_BINARY"; }

# forecast: runs the call of the plan, and prints the kinds in the manifest, or the failure.
forecast() {
  # shellcheck disable=SC2016 # the machine expands them
  local size job='RUN=$HOME/run/call; answer() { "${@:2}" >"$1"; }'
  tar -cf files.tar -C out/nodes/cp1/files etc/muster/node.conf etc/muster/manifests
  rm -f manifest failure
  size=$(stat -c %s files.tar)
  JOB=$job on_machine render_chart 0 "$size" <files.tar
  if [[ -e manifest ]]; then sed -n 's/^kind: //p' manifest | xargs; else echo "failure: $(<failure)"; fi
}

# upgrade [VARIABLES]: runs the step of gen apply.
upgrade() { JOB="addons=(0) POLL=0.1 ${1:-}" on_machine run_step; }

k() { kubectl --kubeconfig "$ADMIN" "$@"; }
