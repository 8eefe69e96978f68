# shellcheck shell=bash
step "checking the preinstalled packages" "put what packages.extra names into the image, or take packages.preinstalled out"

done_already() {
  local missing
  find_missing "${PACKAGES_EXTRA[@]}"
  if ((${#missing[@]})); then echo "not installed: ${missing[*]}" && return 1; fi
}

run_step() { :; }
