# shellcheck shell=bash
# templates/testdata/kubectl/server.sh runs this with a real API server.
# shellcheck source=/dev/null
. "$ROOT/test/e2e/charts/machine.sh"

# use RELEASE VALUES
use() { release=$1 && spec "charts: [{name: $1, chart: ./shop-1.0.0.tgz, values: {$2}}]" && render; }
image() { k get deployment "$release" -o 'jsonpath={..containers[0].image}'; }
managers() { k get deployment "$release" -o 'jsonpath={.metadata.managedFields[*].manager}'; }

chart shop 1.0.0
cat >shop/templates/web.yaml <<'END'
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ .Release.Name }}}
spec:
  replicas: {{ .Values.replicas | default 1 }}
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}, annotations: {word: "{{ .Values.word }}"}}
    spec:
      securityContext: {{ .Values.security | default dict | toJson }}
      containers:
        - name: web
          image: "web:1"
          env: {{ concat (list (dict "name" "LOG_LEVEL" "value" "info")) (.Values.env | default list) | toJson }}
END
must helm package shop

declare -A flaws=([plain]='env: []' [twice]='env: [{name: LOG_LEVEL, value: debug}]' [unknown]='security: {readOnlyRootFilesystem: false}')
for name in plain twice unknown; do
  echo "== Another image is found and overwritten ($name)."
  use $name "word: a, ${flaws[$name]}"
  must on_machine install_addon 0
  same "the edits of a new release ($name)" "$(as_gen compare default/$name)" ''
  must k set image deployment $name web=web:2
  same "the edits ($name)" "$(as_gen compare default/$name)" 'kubectl-set .spec.template.spec.containers[name="web"].image'
  must upgrade 'forced_addons=(0)'
  same "the image after -overwrite ($name)" "$(image)" web:1
  same "the edits after -overwrite ($name)" "$(as_gen compare default/$name)" ''

  echo "== The first run after a wrong value succeeds ($name)."
  use $name "word: b, replicas: -1, ${flaws[$name]}"
  says 'must be greater than or equal to 0' upgrade
  says 'must be greater than or equal to 0' upgrade 'forced_addons=(0)'
  use $name "word: c, ${flaws[$name]}"
  must upgrade 'forced_addons=(0)'
done

echo "== An object without managedFields cannot be compared."
must k patch deployment twice --type merge -p '{"metadata": {"managedFields": [{}]}}'
says 'refuses a dry run of the Deployment twice' as_gen compare default/twice

for manager in helm-controller argocd-controller; do
  echo "== A release is taken back from $manager."
  use $manager 'word: a'
  must on_machine install_addon 0
  helm --kubeconfig "$ADMIN" get manifest $manager | must k apply --server-side --force-conflicts --field-manager $manager -f -
  must upgrade 'forced_addons=(0)'
  says $manager managers
  must as_gen take default/$manager
  if [[ $(managers) == *$manager* ]]; then wrong "$manager is still a manager"; fi
  use $manager 'word: b'
  must upgrade
  same "the edits after a change ($manager)" "$(as_gen compare default/$manager)" ''
done
