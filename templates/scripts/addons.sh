# shellcheck shell=bash
# For the steps that install charts and manifests. An add-on is known by its index in ADDON_NAMES.

# get_helm: installs Helm if the image has none. It goes into the folder of programs, because people need it later too.
get_helm() {
  if [[ $(type -P helm) ]]; then
    rm -f "$STATE/helm.tar.gz" # may be left by an interrupted run
    return
  fi
  digest_is "$HELM_SHA256" "$STATE/helm.tar.gz" || fetch "$HELM_URL" "$HELM_SHA256" "$STATE/helm.tar.gz"
  tar -xzf "$STATE/helm.tar.gz" -C "$STATE" --no-same-owner --strip-components=1 --wildcards '*/helm'
  rename_synced "$STATE/helm" "${BIN_DIR:-/usr/local/bin}/helm"
  rm -f "$STATE/helm.tar.gz"
}

# helm_admin: runs Helm as administrator. Helm needs a home folder for its files, and a systemd unit has none.
helm_admin() { HOME=$STATE/home helm --kubeconfig "$ADMIN" "$@"; }

# install_chart NAME NAMESPACE FILE [VALUES]: Helm refuses a release that an interrupted run left unfinished. So the
# record of that release is deleted first. Helm then takes over the objects that the run has made.
install_chart() {
  kubectl_admin delete secrets -n "$2" -l "owner=helm,name=$1,status in (pending-install,pending-upgrade,pending-rollback)"
  helm_admin upgrade "$1" "$3" --install --namespace "$2" --create-namespace --timeout "${WAIT}s" ${4:+--values "$4"}
}

# get_addon INDEX: fetches the file of an add-on, unless the machine has it.
get_addon() {
  local file=${ADDON_FILES[$1]} url=${ADDON_URLS[$1]} sum=${ADDON_SHA256[$1]}
  if [[ $url ]]; then digest_is "$sum" "$file" || fetch "$url" "$sum" "$file" 600; fi
}

install_addon() {
  local file=${ADDON_FILES[$1]}
  get_addon "$1"
  if [[ ${ADDON_NAMESPACES[$1]} ]]; then
    get_helm
    install_chart "${ADDON_NAMES[$1]}" "${ADDON_NAMESPACES[$1]}" "$file" "${ADDON_VALUES[$1]}"
  else
    kubectl_admin apply "${APPLY_FLAGS[@]}" -f "$file"
  fi
}

# install_addons FIRST END: installs each add-on from FIRST to END-1 once, in order. One that fails does not hold up the
# others, because it may need them: a chart may define the kind of an object in a manifest.
install_addons() {
  local i left=0
  for ((i = $1; i < $2; i++)); do
    if recorded "addons/$i"; then continue; fi
    install_addon "$i" & # bash would ignore set -e in a condition
    if wait $!; then
      commit "addons/$i"
      say "$LABEL: ${ADDON_NAMES[i]} is installed"
    else
      left=1
    fi
  done
  return $left
}
