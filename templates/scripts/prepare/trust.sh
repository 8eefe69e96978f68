# shellcheck shell=bash
step "trusting the spec's CAs" "see the output above: update-ca-certificates or update-ca-trust has to take ${TRUST_FILES[*]}"

done_already() { trust_current; }

# fetch_cas: package sources may need a CA that comes from a URL. That gets one try here, because the URL in turn may need
# a package, such as curl. The step downloads tries again.
fetch_cas() {
  local i
  for i in "${!DOWNLOAD_PATHS[@]}"; do
    if [[ " ${TRUST_FILES[*]} " != *" ${DOWNLOAD_PATHS[i]} "* ]] || digest_is "${DOWNLOAD_SHA256[i]}" "${DOWNLOAD_PATHS[i]}"; then
      continue
    fi
    if ! trust_current; then renew_trust; fi # its server may need one of the others
    fetch "${DOWNLOAD_URLS[i]}" "${DOWNLOAD_SHA256[i]}" "${DOWNLOAD_PATHS[i]}" ||
      say "$LABEL: ${DOWNLOAD_PATHS[i]} cannot be fetched yet, so it is trusted only after the packages are installed"
  done
}

run_step() {
  fetch_cas
  renew_trust
}
