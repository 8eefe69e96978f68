# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
# Decides which existing CRDs an upgrade of a chart may replace. An older schema would remove fields from users' objects.

# crds_in FILE: prints the names of a manifest's objects, if it may have CRDs.
crds_in() { if grep -q CustomResourceDefinition "$1"; then objects_in "$1" name; fi; }

# list_crds: prints a line for each CRD of the cluster, with these words:
# its name;
# NAMESPACE/RELEASE if it comes from a chart's templates, or else /;
# MANAGER:OPERATION for each of its managedFields;
# "=" and the release from whose crds/ Muster has applied it;
# the managers of its schemas.
list_crds() {
  local release='.metadata.annotations.meta\.helm\.sh/release' line='customresourcedefinition.apiextensions.k8s.io/{.metadata.name}'
  line+=" {$release-namespace}/{$release-name} {range .metadata.managedFields[*]}{.manager}:{.operation},{end}"
  line+=' ={.metadata.annotations.muster-release} {.metadata.managedFields[?(@.fieldsV1.f:spec.f:versions)].manager}'
  kubectl_admin get customresourcedefinitions -o "jsonpath={range .items[*]}$line{'\n'}{end}"
}

# of_other_addons INDEX: prints the objects that a new cluster has before that chart: those of the manifests, and those
# in crds/ of earlier charts.
of_other_addons() {
  local i
  for i in "${!ADDON_NAMES[@]}"; do
    if [[ ! ${ADDON_NAMESPACES[i]} ]]; then
      get_addon "$i" >&2 || return
      crds_in "${ADDON_FILES[i]}"
    elif ((i < $1)); then
      get_addon "$i" >&2 || return
      crds_of_chart "$i" >"$SCRATCH/other.yaml"
      crds_in "$SCRATCH/other.yaml"
    fi
  done
}

# schema_paths FILE: prints each version, field and enum value of a CRD's spec.versions, which is indented JSON.
# shellcheck disable=SC2016 # awk expands them
schema_paths() {
  local program='{ depth = match($0, /[^ ]/); key[depth] = $1; sub(/,$/, "", key[depth]) }'
  program+=' depth == 13 && $1 == "\"name\":" { version = $2; print version }'
  program+=' $1 ~ /^"/ && (key[depth - 4] ~ /^"(properties|enum)":/ || $1 ~ /preserve-unknown-fields/)'
  program+=' { path = version; for (i = 13; i <= depth; i += 4) path = path key[i]; print path }'
  awk "$program" "$1" | sort -u
}

# has_new_version INDEX: checks that the deployed release, if there is one, has another version than the chart.
has_new_version() {
  local version deployed
  version=$(helm_admin show chart "${ADDON_FILES[$1]}" | sed -n 's/^version: //p' | tr -d '"') || exit
  deployed=$(helm_admin history "${ADDON_NAMES[$1]}" -n "${ADDON_NAMESPACES[$1]}" -o json 2>/dev/null |
    grep -o '"status":"deployed","chart":"[^"]*') || : # there may be no release
  [[ $deployed != *"-$version" ]]
}

# is_upgrade INDEX: checks that the chart has a new version, and that no revision has had a later one. sort -V puts ~
# first, as a pre-release needs.
is_upgrade() {
  local chart name version versions
  has_new_version "$1" || return
  chart=$(helm_admin show chart "${ADDON_FILES[$1]}" | tr -d '"') || exit
  name=$(sed -n 's/^name: //p' <<<"$chart")
  version=$(sed -n 's/^version: v\?//p' <<<"$chart" | tr - '~')
  versions=$(helm_admin history "${ADDON_NAMES[$1]}" -n "${ADDON_NAMESPACES[$1]}" -o json 2>/dev/null |
    grep -o '"chart":"[^"]*' | sed -n "s/.*\"$name-v\?//p" | tr - '~') || : # there may be no release
  [[ $(printf '%s\n' "$versions" "$version" | sort -V | tail -n 1) == "$version" ]]
}

# why_kept INDEX NAME FILE [IS_OWN]: prints why an existing CRD must not be replaced by the one in FILE, or nothing. It
# prints "same" for another writer's CRD that has the same schemas.
why_kept() {
  local own is_own=${4:-} release source owners side format='jsonpath-as-json={.spec.versions}'
  own=$(addon_name "$1")
  read -r _ release _ source owners < <(grep -F "$2 " "$SCRATCH/live")
  owners=$(tr ' ' '\n' <<<"$owners" | sort -u | paste -sd,)
  if [[ $owners == helm && ($release == "$own" || $release$source == "/=$own") ]]; then is_own=yes; fi
  if [[ $is_own ]] && is_upgrade "$1"; then return; fi
  kubectl_admin get "$2" -o "$format" >"$SCRATCH/installed.json" || return
  objects_in "$3" "$format" >"$SCRATCH/wanted.json" || return
  for side in installed wanted; do schema_paths "$SCRATCH/$side.json" >"$SCRATCH/$side.paths" || return; done
  if [[ $is_own ]]; then
    if [[ $(comm -23 "$SCRATCH"/{installed,wanted}.paths) ]]; then echo "it has fields from a later version of the chart"; fi
    return
  fi
  if [[ ! -e $SCRATCH/others ]]; then of_other_addons "$1" >"$SCRATCH/others" || return; fi
  if cmp -s "$SCRATCH"/{installed,wanted}.json; then
    echo same
  elif [[ $release != / && $release != "$own" ]]; then
    echo "it belongs to the release $release"
  elif grep -qxF "$2" "$SCRATCH/others"; then
    echo "another add-on of the spec provides it"
  elif [[ $owners != helm ]]; then
    echo "${owners:-another tool} has written its schema"
  elif [[ $(comm -23 "$SCRATCH"/{installed,wanted}.paths) ]]; then
    echo "it has versions or fields that the chart's copy lacks, and may come from another release"
  elif ! has_new_version "$1"; then
    echo "the chart's version has not changed"
  fi
}

# may_replace INDEX NAME FILE: is a check for apply_crds, and lists the CRDs that stay for gen. It runs in a condition,
# so it ends the subshell itself if a command fails.
may_replace() {
  local why='' managers
  if is_missing "$@"; then return; fi
  if [[ " ${overwritten[*]} " != *" ${2#*/} "* ]]; then why=$(why_kept "$@") || exit; fi
  if [[ $why && $why != same ]]; then echo "$(addon_name "$1") ${2#*/} $why" >>"$APPLY/kept-crds"; fi
  if [[ $why ]]; then return 1; fi
  read -r _ _ managers _ < <(grep -F "$2 " "$SCRATCH/live")
  as_applied "$2" "$managers" || exit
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

# crds_of_release INDEX: prints the CRDs that Helm may take for a part of a release. The annotation finds those of a
# revision before a failed one, and the manifest those that have lost the annotation.
crds_of_release() {
  if ! helm_admin get manifest "${ADDON_NAMES[$1]}" -n "${ADDON_NAMESPACES[$1]}" >"$SCRATCH/old.yaml" 2>"$SCRATCH/error"; then
    if grep -q 'release: not found' "$SCRATCH/error"; then return; fi
    cat "$SCRATCH/error" >&2
    return 1
  fi
  crds_in "$SCRATCH/old.yaml" >"$SCRATCH/old"
  awk -v own="${ADDON_NAMESPACES[$1]}/${ADDON_NAMES[$1]}" 'NF == 1 { old[$1]; next } $2 == own || $1 in old { print $1 }' \
    "$SCRATCH/old" "$SCRATCH/live"
}

# annotate_kept ANNOTATIONS: Muster is their manager, so that no other apply removes them, and the chart's own stay.
annotate_kept() {
  if [[ ! -s $SCRATCH/kept ]]; then return; fi
  sed "s|.*/\(.*\)|---\napiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nmetadata: {name: \1, $1}|" \
    "$SCRATCH/kept" | kubectl_admin apply --server-side --force-conflicts --field-manager muster-keep -f -
}

# list_templated INDEX: lists the objects of a chart's templates in $SCRATCH/new, if they may have CRDs. Some charts need
# the cluster's API versions. If both attempts fail, the upgrade reports the error.
list_templated() {
  local render=(helm_template "$1" "${ADDON_FILES[$1]}" --no-hooks) file=$SCRATCH/new.yaml
  "${render[@]}" >"$file" 2>/dev/null || "${render[@]}" --validate --is-upgrade >"$file" 2>/dev/null || : >"$file"
  crds_in "$file" >"$SCRATCH/new"
}

# templated_crd NAME: prints one object of $SCRATCH/new.
templated_crd() {
  local number
  if [[ ! -e $SCRATCH/new.json ]]; then objects_in "$SCRATCH/new.yaml" json >"$SCRATCH/new.json"; fi
  number=$(grep -m1 -nxF "$1" "$SCRATCH/new")
  awk -v wanted="${number%%:*}" '/^[{]/ { n++ } n == wanted' "$SCRATCH/new.json"
}

# spare_crds INDEX: lists the release's CRDs that its templates must not replace, as in a rollback. The post-renderer
# omits them, and annotate_kept prevents their deletion. gen has checked those of the last revision for other writers.
spare_crds() {
  local name why is_checked upgrades=''
  awk 'FILENAME == ARGV[1] { new[$1]; next } $1 in new' "$SCRATCH/new" "$SCRATCH/kept" >"$SCRATCH/staying"
  if [[ -s $SCRATCH/staying ]] && is_upgrade "$1"; then upgrades=yes; fi
  while read -r name; do
    is_checked=$(grep -xF "$name" "$SCRATCH/old") || :
    if [[ ($upgrades && $is_checked) || " ${overwritten[*]} " == *" ${name#*/} "* ]]; then continue; fi
    templated_crd "$name" >"$SCRATCH/staying.json"
    why=$(why_kept "$1" "$name" "$SCRATCH/staying.json" "$is_checked")
    if [[ ! $why || $why == same ]]; then continue; fi
    echo "$name" >>"$SCRATCH/spared"
    echo "$(addon_name "$1") ${name#*/} $why" >>"$APPLY/kept-crds"
  done <"$SCRATCH/staying"
}

# adopt_crds INDEX: Helm refuses a CRD that has moved from crds/ to the templates, unless it is marked as the release's.
adopt_crds() {
  local name managers why
  awk 'NF == 1 { new[$1]; next } $2 == "/" && $1 in new' "$SCRATCH/new" "$SCRATCH/live" >"$SCRATCH/moved"
  if [[ ! -s $SCRATCH/moved ]]; then return; fi
  of_other_addons "$1" >"$SCRATCH/others"
  while read -r name _ managers _; do
    if [[ " ${overwritten[*]} " != *" ${name#*/} "* ]]; then
      templated_crd "$name" >"$SCRATCH/moved.json"
      why=$(why_kept "$1" "$name" "$SCRATCH/moved.json")
      if [[ $why == same ]] && { [[ ,$managers != *,helm:* ]] || grep -qxF "$name" "$SCRATCH/others"; }; then
        why="another tool or add-on has installed it"
      fi
      if [[ $why && $why != same ]]; then
        fail "its templates would replace the CRD ${name#*/}, but $why: disable the CRD in the values, or add -overwrite ${name#*/}"
      fi
    fi
    as_applied "$name" "$managers"
    kubectl_admin label --overwrite "$name" app.kubernetes.io/managed-by=Helm
    kubectl_admin annotate "$name" muster-release- "meta.helm.sh/release-name=${ADDON_NAMES[$1]}" \
      "meta.helm.sh/release-namespace=${ADDON_NAMESPACES[$1]}"
  done <"$SCRATCH/moved"
}
