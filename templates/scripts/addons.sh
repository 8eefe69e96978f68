# shellcheck shell=bash
# For the steps that install charts and manifests. An add-on is known by its index in ADDON_NAMES.

# SCRATCH has the files that are needed while one add-on is installed.
SCRATCH=$RUN/addon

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
# record of that release is deleted first. Helm then takes over the objects that the run has made. Without --reset-values,
# it would keep the old values of a chart that now has none.
install_chart() {
  kubectl_admin delete secrets -n "$2" -l "owner=helm,name=$1,status in (pending-install,pending-upgrade,pending-rollback)"
  helm_admin upgrade "$1" "$3" --install --namespace "$2" --create-namespace --timeout "${WAIT}s" --skip-crds --reset-values \
    ${4:+--values "$4"}
}

# pull_into FOLDER NUMBER: makes one try of HELM_PULL_ARGS. Helm's --ca-file would replace the system's CAs, which a
# redirect or a token server may need. Go adds the system's folder of CAs to SSL_CERT_FILE.
pull_into() {
  local words helm=(env "HOME=$1" "SSL_CERT_FILE=${HELM_PULL_CAS[$2]}" timeout "$WAIT" helm)
  helm+=(--repository-config "${1%/*}/repositories.yaml")
  if [[ -f ${1%/*}/logins.json ]]; then # Helm ignores --registry-config if a repository's index leads to a registry
    install -D -m 0600 "${1%/*}/logins.json" "$1/.config/helm/registry/config.json"
  fi
  read -ra words <<<"${HELM_PULL_ARGS[$2]}"
  if [[ ${words[0]} != oci://* ]]; then "${helm[@]}" repo update "${words[0]%/*}" || return; fi
  "${helm[@]}" pull "${words[@]}" --destination "$1"
}

# pull_chart INDEX: takes a chart from the first source that has it with the right digest.
pull_chart() {
  local n pulled file=${ADDON_FILES[$1]} sum=${ADDON_SHA256[$1]}
  get_helm
  for n in "${!HELM_PULL_ADDONS[@]}"; do
    if [[ ${HELM_PULL_ADDONS[n]} != "$1" ]]; then continue; fi
    rm -rf "$file.pull"
    install -d -m 0700 "$file.pull"
    if ! pull_into "$file.pull" "$n"; then continue; fi
    pulled=("$file.pull"/*)
    if digest_is "$sum" "${pulled[0]}"; then
      chmod 600 "${pulled[0]}"
      rename_synced "${pulled[0]}" "$file"
      rm -rf "$file.pull"
      return
    fi
    echo "the chart's file has the digest $(sha256sum <"${pulled[0]}" | cut -c-64), and the spec has $sum:" \
      "if you trust that file, remove the entry from kubernetes.digests, and run gen pin -write"
  done
  rm -rf "$file.pull"
  echo "no source has given the chart ${ADDON_CHARTS[$1]}"
  return 1
}

# get_addon INDEX: fetches the file of an add-on, unless the machine has it.
get_addon() {
  local file=${ADDON_FILES[$1]} url=${ADDON_URLS[$1]} sum=${ADDON_SHA256[$1]}
  if [[ ! $sum ]] || digest_is "$sum" "$file"; then return; fi
  if [[ $url ]]; then fetch "$url" "$sum" "$file" 600; else pull_chart "$1"; fi
}

# apply_in NAMESPACE FILE: with --namespace, kubectl would refuse the objects that name another one. So the namespace
# goes into a copy of the kubeconfig.
apply_in() {
  kubectl_admin get namespace "$1" &>/dev/null || kubectl_admin create namespace "$1"
  install -m 0600 "$ADMIN" "$SCRATCH/admin.conf"
  local ADMIN=$SCRATCH/admin.conf
  kubectl_admin config set-context --current --namespace "$1"
  kubectl_admin apply "${APPLY_FLAGS[@]}" -f "$2"
}

# begin_addon INDEX: gets all that an add-on needs, and the folder $SCRATCH, which goes when the subshell ends.
begin_addon() {
  trap 'rm -rf "$SCRATCH"' EXIT
  install -d -m 0700 "$SCRATCH"
  get_addon "$1"
  if [[ ${ADDON_NAMESPACES[$1]} ]]; then get_helm; fi
}

# install_addon INDEX: it needs a subshell.
install_addon() {
  local file=${ADDON_FILES[$1]}
  begin_addon "$1"
  if [[ ${ADDON_NAMESPACES[$1]} ]]; then
    apply_crds "$1"
    install_chart "${ADDON_NAMES[$1]}" "${ADDON_NAMESPACES[$1]}" "$file" "${ADDON_VALUES[$1]}"
  elif [[ ${ADDON_DEFAULT_NAMESPACES[$1]} ]]; then
    apply_in "${ADDON_DEFAULT_NAMESPACES[$1]}" "$file"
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
    (install_addon "$i") & # bash would ignore set -e in a condition
    if wait $!; then
      commit "addons/$i"
      say "$LABEL: ${ADDON_NAMES[i]} is installed"
    else
      left=1
    fi
  done
  return $left
}
