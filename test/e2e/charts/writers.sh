# shellcheck shell=bash
# templates/testdata/kubectl/server.sh runs this with a real API server.
# shellcheck source=/dev/null
. "$ROOT/test/e2e/charts/machine.sh"

# use CHART VERSION WORD
use() { spec "charts: [{name: $1, chart: ./$1-$2.0.0.tgz, values: {word: $3}}]" && render; }

# crd NAME FIELD...
crd() {
  cat <<END
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: $1.example.com}
spec:
  group: example.com
  scope: Cluster
  names: {plural: $1, kind: K$1}
  versions:
    - {name: v1, served: true, storage: true,
      schema: {openAPIV3Schema: {type: object, properties: {$(printf '%s: {type: string}, ' "${@:2}")}}}}
END
}
fields() {
  # shellcheck disable=SC2016 # it is a Go template
  k get crd -o 'go-template={{range .items}}{{.spec.names.plural}}:
    {{- range $name, $_ := (index .spec.versions 0).schema.openAPIV3Schema.properties}}{{$name}}{{end}} {{end}}'
}
web() { k get deployment web -o 'jsonpath={.spec.replicas} {..containers[0].image} {.metadata.generation}'; }

for v in 1 2; do
  chart $v/web $v.0.0
  k create deployment web --image 'web:{{ .Values.word }}' --dry-run=client -o yaml | grep -v creationTimestamp >$v/web/templates/web.yaml
  printf -- '---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s}\n' one >$v/web/templates/first.yaml
  printf -- '---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s}\n' two three >>$v/web/templates/web.yaml
  echo 'The password is only-for-tests.' >$v/web/templates/NOTES.txt
done
for name in applied newer older own; do crd $name a b; done >1/web/crds/all.yaml
for name in applied newer older own; do crd $name a c; done >2/web/crds/all.yaml
chart other 1.0.0
{ crd newer a b c d && crd older a; } >other/crds/all.yaml
chart seeded 1.0.0
cat >seeded/templates/all.yaml <<END
apiVersion: v1
kind: ConfigMap
metadata: {name: seed, annotations: {helm.sh/hook: post-install}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: temporary, annotations: {helm.sh/hook: post-install, helm.sh/hook-delete-policy: hook-succeeded}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: a, namespace: "{{ .Values.word }}"}
END
must helm package 1/web 2/web other seeded

echo "== A change of values after other writers."
must helm --kubeconfig "$ADMIN" install other other-1.0.0.tgz
use web 1 one
must on_machine install_addon 0
crd applied a b d | must k apply --server-side --force-conflicts -f -
must k set image deployment web web=web:manual
must k scale deployment web --replicas 3
use web 1 two
must upgrade 'scaled_addons=(0) kept_replicas=(Deployment/default/web=3)'
same 'the Deployment after one write' "$(web)" '3 web:two 4'
must k get configmap one two three
same 'the CRDs after a change of values' "$(fields)" 'applied:abd newer:abcd older:a own:ab '
says 'default/web applied.example.com kubectl has written its schema' cat state/kept-crds
if grep -q only-for-tests log run/addon.log; then wrong "the chart's notes were printed"; fi

echo "== A new version."
use web 2 two
must upgrade
same 'the CRDs after an upgrade' "$(fields)" 'applied:abd newer:abcd older:ac own:ac '
same 'the CRDs that gen reports' "$(cut -d' ' -f2 state/kept-crds | xargs)" 'applied.example.com newer.example.com'
must upgrade 'overwritten=(applied.example.com) forced_addons=(0)'
same 'the CRDs after -overwrite' "$(fields)" 'applied:ac newer:abcd older:ac own:ac '

echo "== A rollback, and the run after it, remove no field."
use web 1 two
for run in first second; do
  must upgrade
  same "the CRDs after the $run run" "$(fields)" 'applied:ac newer:abcd older:ac own:ac '
  says 'own.example.com it has fields from a later version' cat state/kept-crds
done

echo "== A count of zero keeps a manager other than Helm, by which gen recognizes it in the next run."
must k scale deployment web --replicas 0
must upgrade 'scaled_addons=(0) kept_replicas=(Deployment/default/web=0) forced_addons=(0)'
says '^0 web:two' web
managers=$(k get deployment web -o 'jsonpath={.metadata.managedFields[?(@.fieldsV1.f:spec.f:replicas)].manager}')
if [[ $managers == helm ]]; then wrong 'Helm is the only manager of the count'; fi
must upgrade 'forced_addons=(0)'
says '^1 web:two' web

echo "== The first boot leaves a deployed release alone."
use web 1 three
must on_machine install_addon 0
says web:two web

echo "== A wrong value fails at once."
use seeded 1 missing
says 'the add-on default/seeded failed: .*"missing" not found' upgrade
same attempts "$(grep -c ^installing said)" 1
must k create configmap temporary

echo "== A webhook that starts is awaited, and the install hooks run."
must k create -f - <<END
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: starting}
webhooks:
  - {name: starting.example.com, sideEffects: None, admissionReviewVersions: [v1], clientConfig: {url: "https://127.0.0.1:1"},
    rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps]}]}
END
use seeded 1 default
upgrade WAIT=600 &>attempts &
until grep -qs 'failed calling webhook' attempts || ! kill -0 $!; do sleep 0.5; done
must k delete validatingwebhookconfiguration starting
must wait $!
says 'failed calling webhook' cat attempts
must k get configmap seed

echo "== A rollback keeps the fields of a CRD in the templates, and changes the rest."
for v in 1 2 3; do
  chart $v/mesh $v.0.0
  cat >$v/mesh/templates/word.yaml <<'END'
{{- if not (.Capabilities.APIVersions.Has "example.com/v1") }}{{ fail "this chart needs the cluster" }}{{ end }}
apiVersion: v1
kind: ConfigMap
metadata: {name: mesh}
data: {word: "{{ .Values.word }}"}
END
done
{ crd paths a && crd peers a; } >1/mesh/templates/crds.yaml
{ crd paths a b && crd peers a; } >2/mesh/templates/crds.yaml
{ crd paths a b c && crd peers a; } >3/mesh/templates/crds.yaml
must helm package {1,2,3}/mesh
mesh() { echo "$(fields | grep -o 'paths:.*')$(k get configmap mesh -o 'jsonpath={.data.word}')"; }
use mesh 2 new
must on_machine install_addon 0
must k create -f - <<<'{"apiVersion": "example.com/v1", "kind": "Kpaths", "metadata": {"name": "data"}, "b": "mine"}'
for word in old again; do
  use mesh 1 $word
  must upgrade
  same "the chart after the rollback ($word)" "$(mesh)" "paths:ab peers:a $word"
  same 'the kept CRDs' "$(<state/kept-crds)" 'default/mesh paths.example.com it has fields from a later version of the chart'
done
use mesh 3 next
must upgrade
same 'the chart after the next upgrade' "$(mesh)" 'paths:abc peers:a next'
same "the user's field" "$(k get paths.example.com data -o 'jsonpath={.b}')" mine
use mesh 1 old
must upgrade
must upgrade 'overwritten=(paths.example.com) forced_addons=(0)'
same 'the chart after -overwrite' "$(mesh)" 'paths:a peers:a old'
