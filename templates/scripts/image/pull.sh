# shellcheck shell=bash
step "pulling container images" \
  "this machine must reach the registry. To leave an image to the machines, set MUSTER_SKIP to its name, or to patterns with *"
shows '^pulling .*'

# missing: prints the images that the runtime does not have. MUSTER_PULL names further ones, such as those of charts.
missing() {
  local image pattern more skipped
  read -rd '' -a more <<<"$MUSTER_PULL" || :
  read -rd '' -a skipped <<<"$MUSTER_SKIP" || :
  for image in "${NEEDED_IMAGES[@]}" "${more[@]}"; do
    # shellcheck disable=SC2053 # the right side is a pattern
    for pattern in "${skipped[@]}"; do if [[ $image == $pattern ]]; then continue 2; fi; done
    if [[ $RUNTIME == docker ]]; then docker image inspect "$image" &>/dev/null; else cri ImageStatus "$image"; fi || echo "$image"
  done
}

done_already() { [[ ! $(missing) ]]; }

run_step() {
  local image
  for image in $(missing); do
    echo "pulling $image"
    if [[ $RUNTIME == docker ]]; then
      docker pull "$image" >/dev/null
    else
      cri_pull "$image"
    fi
  done
}
