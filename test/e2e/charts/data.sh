# shellcheck shell=bash
# templates/testdata/kubectl/server.sh runs this with a real API server.
# shellcheck source=/dev/null
. "$ROOT/test/e2e/charts/machine.sh"

# use RELEASE VERSION VALUES
use() { release=$1 && spec "charts: [{name: $1, chart: ./db-$2.0.0.tgz, values: {$3}}]" && render; }

# protected_upgrade [VARIABLES]
protected_upgrade() { as_gen protect "default/$release" && upgrade "$@" && as_gen unprotect "default/$release"; }

# objects: prints the release's objects. No controller runs here, so a deleted claim or Namespace only gets a timestamp.
objects() {
  k get namespaces,pvc,statefulsets,configmaps -l "of=$release" \
    -o 'jsonpath={range .items[*]}{.kind}{.metadata.deletionTimestamp}{.metadata.annotations.helm\.sh/resource-policy} {end}'
}

claim='spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}'
metadata='metadata: {name: "{{ .Release.Name }}", labels: {of: "{{ .Release.Name }}"}, annotations: {{ .Values.annotations | toJson }} }'
for v in 1 2; do
  chart $v/db $v.0.0
  echo 'annotations: {}' >$v/db/values.yaml
  printf '%s\n' '{{ if .Values.broken }}{{ fail "it fails on purpose" }}{{ end }}' 'apiVersion: v1' 'kind: Service' \
    'metadata: {name: "{{ .Release.Name }}"}' 'spec: {ports: [{port: {{ .Values.port | default 80 }} }]}' >$v/db/templates/service.yaml
done
cat >2/db/templates/data.yaml <<END
{{- if not .Values.off }}
apiVersion: v1
kind: Namespace
$metadata
---
apiVersion: v1
kind: PersistentVolumeClaim
$metadata
$claim
---
apiVersion: v1
kind: ConfigMap
$metadata
---
apiVersion: apps/v1
kind: StatefulSet
$metadata
spec:
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: db}]}}
{{- end }}
END
must helm package {1,2}/db
mkdir released
git -C "$ROOT" archive c24c573b templates/scripts | must tar -x -C released
: >released/templates/scripts/render-chart.sh

# own_claim: creates a claim as a StatefulSet does whose policy is whenDeleted: Delete.
own_claim() {
  local uid
  uid=$(k get statefulset "$release" -o 'jsonpath={.metadata.uid}')
  printf '%s\n' 'apiVersion: v1' 'kind: PersistentVolumeClaim' "$claim" 'metadata:' "  name: data-$release-0" \
    "  ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: $release, uid: $uid}]" | must k create -f -
}

kept='Namespace PersistentVolumeClaim StatefulSet '
for origin in current booted applied; do
  echo "== A rollback keeps the data ($origin)."
  use $origin 2 ''
  case $origin in
  current) must on_machine install_addon 0 ;;
  booted) ROOT=$HOME/released must on_machine install_addon 0 ;;
  applied) ROOT=$HOME/released must upgrade 'forced_addons=(0)' ;;
  esac
  own_claim
  same 'the forecast of the same chart' "$(forecast)" 'Namespace ConfigMap PersistentVolumeClaim Service StatefulSet'
  use $origin 1 ''
  same 'the forecast of the rollback' "$(forecast)" Service
  must protected_upgrade
  same "the objects after a rollback ($origin)" "$(objects)" "$kept"
  same 'the leftovers' "$(as_gen leftovers default/$origin | xargs)" \
    "Namespace/$origin PersistentVolumeClaim/default/$origin StatefulSet/default/$origin"
done

echo "== The chart gets its data back, and keeps it after a failure and with -overwrite."
use applied 2 ''
must protected_upgrade
same 'the objects after an upgrade' "$(objects)" "${kept}ConfigMap "
same 'the leftovers after an upgrade' "$(as_gen leftovers default/applied)" ''
use applied 2 '"off": true, port: 99999'
says 99999 protected_upgrade
use applied 2 '"off": true'
must protected_upgrade 'forced_addons=(0)'
same 'the objects after -overwrite' "$(objects)" "$kept"
must as_gen delete default/applied
says '^Namespace2[^ ]* PersistentVolumeClaim2[^ ]* $' objects

echo "== The chart's own keep policy stays."
use current 2 'annotations: {helm.sh/resource-policy: keep}'
must protected_upgrade
same 'the objects with a policy' "$(objects)" 'Namespacekeep PersistentVolumeClaimkeep StatefulSetkeep ConfigMapkeep '

echo "== A hook would replace the data."
use booted 2 'annotations: {helm.sh/hook: pre-upgrade}'
says 'Namespace/booted is an upgrade hook' protected_upgrade
says 'add -overwrite PersistentVolumeClaim/default/booted' protected_upgrade 'overwritten=(Namespace/booted)'
same 'the objects after the refusals' "$(objects)" 'Namespacekeep PersistentVolumeClaimkeep StatefulSetkeep '

echo "== A chart that cannot be rendered."
use booted 1 'broken: true'
says 'it fails on purpose' forecast
same 'what is left in /run' "$(compgen -G 'run/call*')" ''
