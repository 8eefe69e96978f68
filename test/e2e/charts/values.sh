# shellcheck shell=bash
# shellcheck source=/dev/null
. "$ROOT/test/e2e/charts/machine.sh"

chart web 1.0.0
echo '{removed: default, kept: default}' >web/values.yaml
echo 'values: {{ toJson .Values }}' >web/templates/values.yaml
must helm package web
cp "$ROOT/test/e2e/charts/testdata/values.yaml" first.yaml
if [[ $HELM == helm3 ]]; then sed -i '/^---/,$d' first.yaml; fi # it reads only the first document
printf '\xef\xbb\xbfbase:\r\n  a: ~\r\nscript: {now: mapping}\r\n' >second.yaml
spec 'charts: [{name: web, chart: ./web-1.0.0.tgz, valuesFiles: [./first.yaml, ./second.yaml]}]'
render
must helm template web -f first.yaml -f second.yaml >want
same values "$(helm template web -f out/nodes/cp1/files/etc/muster/manifests/addons/00.values.yaml)" "$(<want)"
