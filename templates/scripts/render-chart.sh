# shellcheck shell=bash
# Predicts the objects of a chart's upgrade, without changing the machine or the cluster.

# render_upgrade INDEX FILE [FLAG...]: writes the manifest to FILE. The dry run lets templates look up objects, but needs
# Helm 3.13 and the chart's CRDs.
render_upgrade() {
  local render=(helm_template "$1" "${ADDON_FILES[$1]}" --is-upgrade "${@:3}") with_cluster=(--dry-run=server)
  if is_helm3; then with_cluster+=(--validate); fi
  if "${render[@]}" "${with_cluster[@]}" >"$2" 2>"$2.error"; then return; fi
  if "${render[@]}" --validate >"$2" 2>/dev/null || "${render[@]}" >"$2" 2>/dev/null; then return; fi
  cat "$2.error" >&2
  return 1
}

# render_chart INDEX SIZE: is a call that answers with the manifest or with the failure. Standard input is a tar archive
# with the spec's node.conf and the chart's files.
render_chart() {
  set +u # it calls the first boot's functions
  STATE=$(mktemp -d "$RUN-chart.XXXXXX")
  trap 'rm -rf "$STATE"' EXIT
  head -c "$2" | tar -xm -C "$STATE"
  sed -i "s|/etc/muster/manifests/|$STATE&|g" "$STATE/etc/muster/node.conf"
  # shellcheck source=/dev/null
  . "$STATE/etc/muster/node.conf"
  # shellcheck disable=SC2034 # pull_into uses it
  WAIT=30
  (pull_and_render "$1") </dev/null &>"$STATE/log" & # bash would ignore set -e in a condition
  if wait $!; then answer manifest cat "$STATE/manifest"; else answer failure error_in "$STATE/log"; fi
}

pull_and_render() {
  [[ $(type -P helm) ]] || fail "this control plane has no Helm yet"
  get_addon "$1"
  render_upgrade "$1" "$STATE/manifest" --no-hooks
}
