# shellcheck shell=bash
# Helm never upgrades the CRDs in a chart's folder crds/, so these functions apply them in its place. They need
# begin_addon, and name a CRD as kubectl's -o name does.

# without_templates FOLDER: strips an unpacked chart and its subcharts.
without_templates() {
  local chart
  rm -rf "$1/templates" "$1/.helmignore"
  for chart in "$1"/charts/*.tgz; do
    if [[ ! -f $chart ]]; then continue; fi
    tar -xzmf "$chart" -C "$1/charts"
    rm "$chart"
  done
  for chart in "$1"/charts/*; do
    if [[ -d $chart && ! -L $chart ]]; then without_templates "$chart"; fi
  done
}

# helm_template INDEX CHART [FLAG...]
helm_template() {
  local values=${ADDON_VALUES[$1]}
  helm_admin template "${ADDON_NAMES[$1]}" "${@:2}" -n "${ADDON_NAMESPACES[$1]}" --kube-version "$KUBERNETES_VERSION" \
    ${values:+--values "$values"}
}

# crds_of_chart INDEX: prints the files in crds/. helm show crds would add those of subcharts that are switched off, and
# the templates may fail without the cluster.
crds_of_chart() {
  if ! grep -qE '/crds/|\.tgz$' <(tar -tzf "${ADDON_FILES[$1]}" 2>/dev/null); then return; fi
  rm -rf "$SCRATCH/chart"
  mkdir "$SCRATCH/chart"
  tar -xzmf "${ADDON_FILES[$1]}" -C "$SCRATCH/chart"
  local chart=("$SCRATCH"/chart/*/)
  without_templates "${chart[0]}"
  helm_template "$1" "${chart[0]}" --include-crds
}

# objects_in FILE FORMAT: prints the objects of a manifest without asking the cluster. kubectl refuses one without any.
objects_in() { if grep -qvE '^\s*(#|---|$)' "$1"; then kubectl_admin patch --local=true -f "$1" --type merge -p '{}' -o "$2"; fi; }

# crds_in FILE: prints the names of a manifest's objects, if it may have CRDs.
crds_in() { if grep -q CustomResourceDefinition "$1"; then objects_in "$1" name; fi; }

# list_crds: prints a line for each CRD of the cluster: its name, NAMESPACE/RELEASE if it comes from a chart's templates
# or else /, and MANAGER:OPERATION for each of its managedFields.
list_crds() {
  local release='.metadata.annotations.meta\.helm\.sh/release' line='customresourcedefinition.apiextensions.k8s.io/{.metadata.name}'
  line+=" {$release-namespace}/{$release-name} {range .metadata.managedFields[*]}{.manager}:{.operation},{end}"
  kubectl_admin get customresourcedefinitions -o "jsonpath={range .items[*]}$line{'\n'}{end}"
}

# of_other_addons INDEX: prints the objects that a new cluster has before that chart: those of the manifests, and those
# in crds/ of earlier charts.
of_other_addons() {
  local i
  for i in "${!ADDON_NAMES[@]}"; do
    if [[ ! ${ADDON_NAMESPACES[i]} ]]; then
      get_addon "$i" >&2
      crds_in "${ADDON_FILES[i]}"
    elif ((i < $1)); then
      get_addon "$i" >&2
      crds_of_chart "$i" >"$SCRATCH/other.yaml"
      crds_in "$SCRATCH/other.yaml"
    fi
  done
}

# may_change INDEX NAME RELEASE MANAGERS: a CRD is not the chart's if another add-on or release has it, or if Helm has no
# part in it. Kubernetes 1.17 knows no managers.
may_change() {
  if [[ $3 == "${ADDON_NAMESPACES[$1]}/${ADDON_NAMES[$1]}" ]]; then return; fi
  [[ ${3:-/} == / && ,${4:-helm:} == *,helm:* ]] && ! grep -qxF "$2" "$SCRATCH/others"
}

# as_applied NAME MANAGERS: Helm 3 creates a CRD, and a server-side apply removes only the fields of an earlier apply.
as_applied() {
  if [[ ,$2 != *,helm:Update,* || ,$2 == *,helm:Apply,* ]]; then return; fi
  local before=${2%%helm:Update,*}
  local commas=${before//[^,]/}
  local entry=/metadata/managedFields/${#commas}
  kubectl_admin patch "$1" --type json \
    -p "[{op: test, path: $entry/manager, value: helm}, {op: replace, path: $entry/operation, value: Apply}]"
}

# apply_crds INDEX: of two objects with one name the first counts, as with Helm 3.
apply_crds() {
  local name release managers number=0 files=() crds=()
  crds_of_chart "$1" >"$SCRATCH/crds.yaml"
  objects_in "$SCRATCH/crds.yaml" name >"$SCRATCH/names"
  if [[ ! -s $SCRATCH/names ]]; then return; fi
  objects_in "$SCRATCH/crds.yaml" json >"$SCRATCH/crds.json"
  awk -v to="$SCRATCH" '/^[{]/ { close(file); file = to "/" (++n) ".json" } { print >file }' "$SCRATCH/crds.json"
  list_crds >"$SCRATCH/live"
  if grep -qFf "$SCRATCH/names" "$SCRATCH/live"; then of_other_addons "$1"; fi >"$SCRATCH/others"
  while read -r name; do
    number=$((number + 1))
    read -r _ release managers <<<"$(grep -F "$name " "$SCRATCH/live" || :)"
    if ! may_change "$1" "$name" "$release" "$managers"; then
      echo "$name stays as it is, because it has another source"
      continue
    fi
    as_applied "$name" "$managers"
    files+=(-f "$SCRATCH/$number.json")
    echo "$name" >>"$SCRATCH/others"
    if [[ $name == customresourcedefinition.* ]]; then crds+=("$name"); fi
  done <"$SCRATCH/names"
  if ((${#files[@]})); then kubectl_admin apply --server-side --force-conflicts --field-manager helm "${files[@]}"; fi
  if ((!${#crds[@]})) || kubectl_admin wait --for condition=established "${crds[@]}"; then return; fi
  sleep "$POLL" # kubectl may fail at once for a CRD that has no conditions yet
  kubectl_admin wait --for condition=established "${crds[@]}"
}
