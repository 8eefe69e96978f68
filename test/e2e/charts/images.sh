# shellcheck shell=bash
# shellcheck source=/dev/null
. "$ROOT/test/e2e/charts/machine.sh"

# workload KIND NAME HOST-NETWORK
workload() {
  cat <<END
---
apiVersion: apps/v1
kind: $1
metadata: {name: $2}
spec:
  template:
    spec:
      hostNetwork: $3
      initContainers: [{name: init, image: "example.com/$2-init:v1"}]
      containers:
        - name: main
          image: "example.com/$2:{{ .Values.tag }}"
          env:
            - name: SETTINGS
              value: |
                image: {{ .Values.password }}
END
}

chart cilium 1.20.2
{
  workload DaemonSet agent true
  workload Deployment operator true
  workload Deployment dashboard false
  workload Job cleanup true
  printf '%s\n' --- 'apiVersion: v1' 'kind: Secret' 'metadata: {name: login}' 'stringData:' '  image: {{ .Values.password }}'
  printf '%s\n' --- 'apiVersion: example.com/v1' 'kind: Unknown' 'metadata: {name: other}' 'spec: {template: text}'
} >cilium/templates/all.yaml
must helm package cilium
spec 'cni: {cilium: {chart: ./cilium-1.20.2.tgz, values: {tag: v2, password: only-for-tests}}}'
render

# There is no kubeconfig before kubeadm has run.
# shellcheck disable=SC2016 # the machine expands them
export JOB='RUN=$HOME/run ADMIN=$HOME/missing.conf
  for file in cni-images prepare/chart-images; do . "$ROOT/templates/scripts/$file.sh"; done'
must on_machine save_cni_images list_images
same images "$(xargs <run/cni-images.list)" \
  'example.com/agent-init:v1 example.com/agent:v2 example.com/operator-init:v1 example.com/operator:v2'

# A chart that cannot be rendered gives no list, and its error is not shown.
rm run/cni-images.list
echo '{{ fail .Values.password }}' >cilium/templates/broken.yaml
must helm package cilium
render
says 'are left to the kubelet' on_machine save_cni_images list_images
if grep only-for-tests said || [[ -e run/cni-images.list ]]; then wrong 'the failed rendering has left a list, or shown a value'; fi
