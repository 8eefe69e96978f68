# shellcheck shell=bash
step "restarting the services that read the fetched files" "see the output above"

done_already() { trust_current && recorded downloads-read; }

run_step() {
  if ! trust_current; then renew_trust; fi
  renew_readers none "${DOWNLOAD_PATHS[@]}"
  commit downloads-read
}
