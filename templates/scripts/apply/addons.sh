# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "installing add-ons" "correct the spec, or restore the previous one, and run gen apply again; the other add-ons stay installed"

# with_kept_count NAMESPACE FILE: prints one object, with its count in kept_replicas, whose items are
# KIND/NAMESPACE/NAME=COUNT. kubectl sorts the keys, and indents all objects alike.
# shellcheck disable=SC2016 # awk expands them
with_kept_count() {
  local program='BEGIN { for (n = split(list, word, "[ =]"); n > 0; n -= 2) count[word[n - 1]] = word[n] }'
  program+=' /^[a-z]/ { block = $1 } { value = $2; gsub(/"/, "", value) }'
  program+=' /^kind:/ { kind = value; space = usual }'
  program+=' block == "metadata:" && /^  name:/ { name = value }'
  program+=' block == "metadata:" && /^  namespace:/ && value != "" && $2 != "null" { space = value }'
  program+=' { id = kind "/" space "/" name }'
  program+=' block == "spec:" && /^  replicas:/ && (id in count) { $0 = "  replicas: " count[id] } { print }'
  objects_in "$2" yaml | awk -v usual="$1" -v list="${kept_replicas[*]}" "$program"
}

# split_documents FOLDER: writes each YAML document on standard input to a numbered file.
split_documents() {
  rm -rf "$1"
  mkdir "$1"
  awk -v to="$1" 'NR == 1 || /^---/ { close(file); file = sprintf("%s/%06d.yaml", to, ++n) } { print >file }'
}

# rewrite_counts NAMESPACE: copies a manifest from standard input, and rewrites only the documents that may have a count.
# kubectl gets one object at a time, because it prints no separators, and Helm deletes an object that is lost here.
rewrite_counts() {
  local document object parts=$SCRATCH/parts
  split_documents "$parts"
  for document in "$parts"/*.yaml; do
    if [[ ! -e $document ]]; then continue; fi
    if ! grep -q replicas "$document" || ! grep -q apps/v1 "$document"; then
      cat "$document"
      continue
    fi
    objects_in "$document" json | awk -v to="$document" '/^[{]/ { close(file); file = sprintf("%s.%06d", to, ++n) } { print >file }'
    for object in "$document".*; do
      if [[ ! -e $object ]]; then continue; fi
      echo ---
      with_kept_count "$1" "$object"
    done
  done
}

# keep_replicas NAMESPACE: is rewrite_counts, but fails unless the result has the same objects.
keep_replicas() {
  local side
  cat >"$SCRATCH/before.yaml"
  rewrite_counts "$1" <"$SCRATCH/before.yaml" >"$SCRATCH/after.yaml"
  for side in before after; do objects_in "$SCRATCH/$side.yaml" name >"$SCRATCH/$side.names"; done
  cmp -s "$SCRATCH"/{before,after}.names || fail "cannot keep the scaled replica counts: add -overwrite with the add-on's name" >&2
  cat "$SCRATCH/after.yaml"
}

is_scaled() { [[ " ${scaled_addons[*]} " == *" $1 "* ]]; }

# mark_zero_counts: scaling to zero leaves the count without a manager. A server-side apply would make Helm its only one,
# and the next run would take the count for the chart's.
mark_zero_counts() {
  local kept kind namespace name count
  for kept in "${kept_replicas[@]}"; do
    IFS=/= read -r kind namespace name count <<<"$kept"
    if [[ $count != 0 ]]; then continue; fi
    printf '%s\n' 'apiVersion: apps/v1' "kind: $kind" "metadata: {namespace: '$namespace', name: '$name'}" 'spec: {replicas: 0}' |
      kubectl_admin apply --server-side --field-manager muster-scaled -f -
  done
}

# without_spared: copies a manifest from standard input, without the CRDs that spare_crds has listed.
without_spared() {
  local document names parts=$SCRATCH/documents
  split_documents "$parts"
  for document in "$parts"/*.yaml; do
    if [[ ! -e $document ]]; then continue; fi
    names=$(crds_in "$document")
    if ! grep -qxFe "$names" "$SCRATCH/spared"; then
      cat "$document"
    elif [[ $names == *$'\n'* ]]; then
      fail "cannot keep a CRD that is an item of a List: add -overwrite with the CRD's name" >&2
    fi
  done
}

# write_renderer INDEX: writes a post-renderer that keeps CRDs and counts. Helm 3 takes a script, and Helm 4 a plugin.
write_renderer() {
  local plugin=$SCRATCH/plugins/keep filters=cat
  if [[ -s $SCRATCH/spared ]]; then filters+=' | without_spared'; fi
  if is_scaled "$1"; then filters+=" | keep_replicas $(printf %q "${ADDON_NAMESPACES[$1]}")"; fi
  mkdir -p "$plugin"
  {
    declare -p ADMIN SCRATCH ${kept_replicas:+kept_replicas}
    declare -f kubectl_admin fail objects_in crds_in split_documents with_kept_count rewrite_counts keep_replicas without_spared
    printf '%s\n' 'set -eo pipefail' "$filters"
  } >"$SCRATCH/renderer"
  printf '%s\n' 'apiVersion: v1' 'type: postrenderer/v1' 'name: bash' 'version: 1.0.0' 'runtime: subprocess' \
    'runtimeConfig: {platformCommand: [{command: bash}]}' >"$plugin/plugin.yaml"
  if ! is_helm3; then export HELM_PLUGINS=${plugin%/*}; fi
}

# upgrade_manifest ITEM FILE [NAMESPACE]: the field manager lets gen tell its own changes from those of a person's kubectl.
upgrade_manifest() {
  local file=$2
  open_scratch
  if is_scaled "$1"; then
    file=$SCRATCH/scaled.yaml
    keep_replicas "${3:-default}" <"$2" >"$file"
  fi
  apply_in "$3" "$file" --field-manager=kubectl-muster
}

# refuse_data_hooks INDEX: Helm deletes an existing object when it runs it as a hook, even with the keep policy.
refuse_data_hooks() {
  local kind name namespace events ref states file=$SCRATCH/all.yaml
  local line='{.kind}|{.metadata.name}|{.metadata.namespace}|{.metadata.annotations.helm\.sh/hook}'
  states=$(revision_states "$1")
  if [[ ! $states =~ deployed|superseded ]]; then return; fi
  render_upgrade "$1" "$file"
  if ! grep -qE '(pre|post)-upgrade' "$file"; then return; fi
  objects_in "$file" "jsonpath=$line{'\n'}" >"$SCRATCH/all"
  while IFS='|' read -r kind name namespace events; do
    namespace=${namespace:-${ADDON_NAMESPACES[$1]}}
    case $kind:$events in
    Namespace:*-upgrade*) ref=$kind/$name ;;
    PersistentVolumeClaim:*-upgrade*) ref=$kind/$namespace/$name ;;
    *) continue ;;
    esac
    kubectl_admin get "$kind" "$name" -n "$namespace" --ignore-not-found -o name >"$SCRATCH/exists"
    if [[ -s $SCRATCH/exists && " ${overwritten[*]} " != *" $ref "* ]]; then
      fail "$ref is an upgrade hook, so Helm would delete it with its data: disable the hook, or add -overwrite $ref"
    fi
  done <"$SCRATCH/all"
}

# force_chart INDEX [FLAG...]: upgrades with a server-side apply, which also resets custom resources. That refuses some
# objects that a client-side upgrade accepts, such as a container with a duplicate environment variable.
force_chart() {
  if is_scaled "$1"; then mark_zero_counts; fi
  (install_chart "$@" --server-side=true --force-conflicts) 2>"$SCRATCH/error" & # bash would ignore set -e in a condition
  if wait $!; then return; fi
  if ! grep -q 'failed to create typed' "$SCRATCH/error"; then
    cat "$SCRATCH/error" >&2
    return 1
  fi
  install_chart "$@"
}

# upgrade_chart INDEX: Helm would delete a CRD that has left a chart's templates, and with it all objects of that kind.
upgrade_chart() {
  local flags=()
  open_scratch
  get_helm
  list_crds >"$SCRATCH/live"
  crds_of_release "$1" >"$SCRATCH/kept"
  annotate_kept 'annotations: {helm.sh/resource-policy: keep}'
  list_templated "$1"
  spare_crds "$1"
  adopt_crds "$1"
  if [[ -s $SCRATCH/kept || -s $SCRATCH/moved ]]; then list_crds >"$SCRATCH/live"; fi # their managers have changed
  apply_crds "$1" may_replace
  refuse_data_hooks "$1"
  if is_scaled "$1" || [[ -s $SCRATCH/spared ]]; then
    write_renderer "$1"
    flags+=(--post-renderer bash --post-renderer-args "$SCRATCH/renderer")
  fi
  if [[ " ${forced_addons[*]} " == *" $1 "* ]] && ! is_helm3; then
    force_chart "$1" "${flags[@]}"
  else
    install_chart "$1" "${flags[@]}"
  fi
  annotate_kept ''
}

# upgrade_addon INDEX: needs a subshell.
upgrade_addon() {
  get_addon "$1"
  if [[ ${ADDON_NAMESPACES[$1]} ]]; then
    upgrade_chart "$1"
  else
    upgrade_manifest "$1" "${ADDON_FILES[$1]}" "${ADDON_DEFAULT_NAMESPACES[$1]}"
  fi
}

# may_pass ITEM: checks whether time can cure $failure. A missing kind or namespace can only come from another add-on of
# this job, or from the manifest itself.
may_pass() {
  local starting='failed calling webhook|conversion webhook .* failed|unable to handle the request|the object has been modified'
  local network='connection.* refused|connection reset|i/o timeout|handshake timeout|cluster unreachable|etcdserver: (leader|request timed)'
  local missing='no matches for kind|namespaces .* not found|could not find the requested resource'
  if [[ $failure =~ $starting|$network ]]; then return; fi
  [[ $failure =~ $missing ]] && [[ $1 == /* || ! ${ADDON_NAMESPACES[$1]} || ${#addons[@]} -gt 1 ]]
}

# As at the first boot, one that fails does not hold up the others, whose CRDs it may need.
run_step() {
  set +u # it calls the first boot's functions
  local item failure end='' failed temporary permanent left=("${cni_files[@]}" "${addons[@]}")
  : >"$APPLY/kept-crds"
  while :; do
    failed=() temporary=() permanent=()
    for item in "${left[@]}"; do
      case $item in
      /*) try_addon "${item##*/}" upgrade_manifest "$item" "$item" ;;
      *) try_addon "$(addon_name "$item")" upgrade_addon "$item" ;;
      esac >&3
      if [[ ! $failure ]]; then continue; fi
      echo "$failure" >&3
      failed+=("$item")
      if may_pass "$item"; then temporary+=("$failure"); else permanent+=("$failure"); fi
    done
    if ((!${#failed[@]})); then return; fi
    end=${end:-$((SECONDS + WAIT))}
    if ((${#permanent[@]} || SECONDS >= end)); then break; fi
    left=("${failed[@]}")
    sleep "$POLL" "$POLL" "$POLL"
  done
  printf '%s\n' "${temporary[@]}" "${permanent[@]}" # gen status shows the last one
  return 1
}
