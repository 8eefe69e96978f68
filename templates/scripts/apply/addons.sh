# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "installing add-ons" "see kubectl get pods -A, and helm list -A; what was installed before the failure stays"
# shellcheck disable=SC2034 # the runner reads it
tries=3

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

# adopt_crds INDEX: Helm refuses a CRD that has moved from crds/ to the templates, unless it is marked as the release's.
# If the templates cannot be rendered without the cluster, Helm's own error names such a CRD.
adopt_crds() {
  local name release managers
  if ! helm_template "$1" "${ADDON_FILES[$1]}" --no-hooks >"$SCRATCH/new.yaml" 2>/dev/null; then return; fi
  crds_in "$SCRATCH/new.yaml" >"$SCRATCH/new"
  awk 'NF == 1 { new[$1]; next } $2 == "/" && $1 in new' "$SCRATCH/new" "$SCRATCH/live" >"$SCRATCH/moved"
  if [[ ! -s $SCRATCH/moved ]]; then return; fi
  of_other_addons "$1" >"$SCRATCH/others"
  while read -r name release managers; do
    if ! may_change "$1" "$name" "$release" "$managers"; then continue; fi
    as_applied "$name" "$managers"
    kubectl_admin label --overwrite "$name" app.kubernetes.io/managed-by=Helm
    kubectl_admin annotate "$name" "meta.helm.sh/release-name=${ADDON_NAMES[$1]}" "meta.helm.sh/release-namespace=${ADDON_NAMESPACES[$1]}"
  done <"$SCRATCH/moved"
}

# upgrade_addon INDEX: Helm would delete a CRD that has left a chart's templates, and with it all objects of that kind.
upgrade_addon() {
  if [[ ! ${ADDON_NAMESPACES[$1]} ]]; then
    install_addon "$1"
    return
  fi
  begin_addon "$1"
  list_crds >"$SCRATCH/live"
  crds_of_release "$1" >"$SCRATCH/kept"
  annotate_kept 'annotations: {helm.sh/resource-policy: keep}'
  adopt_crds "$1"
  install_addon "$1"
  annotate_kept ''
}

# As at the first boot, one that fails does not hold up the others, whose CRDs it may need.
run_step() {
  local file i left=0
  for file in "${cni_files[@]}"; do kubectl_admin apply "${APPLY_FLAGS[@]}" -f "$file"; done
  for i in "${addons[@]}"; do
    if recorded "apply/job/addons/$i"; then continue; fi
    (set +u && upgrade_addon "$i") & # it calls the first boot's functions
    if wait $!; then commit "apply/job/addons/$i"; else left=1; fi
  done
  return $left
}
