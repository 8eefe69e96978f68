# shellcheck shell=bash
step "checking the preinstalled packages" "put what packages.extra names into the image, or take packages.preinstalled out"

done_already() {
  local name rc=0
  for name in "${PACKAGES_EXTRA[@]}"; do installed "$name" || { echo "$name is not installed" && rc=1; }; done
  return $rc
}

run_step() { :; }
