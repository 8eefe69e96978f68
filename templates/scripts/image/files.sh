# shellcheck shell=bash
step "lending the image the spec's package sources, hosts and CAs" \
  "see the output above: /etc and $STATE must be writable, and a folder in MUSTER_FILES must exist"

# User-data brings these files to each machine, so the image keeps none that could become outdated.
done_already() { [[ -e $RUN/lent ]]; }

run_step() {
  local pattern file folder host
  mkdir -p "$LENT"
  for pattern in "${SOURCES_OFF[@]}"; do # the step image-sources changes them
    for file in $pattern; do if [[ -f $file ]]; then lend "$file" 600 "$(<"$file")"$'\n'; fi; done
  done
  files
  if [[ $MUSTER_FILES ]]; then # a folder with the user's own files, at their paths below it
    folder=$(realpath -e "$MUSTER_FILES")
    find "$folder/" ! -type d -printf '/%P\n' | while IFS= read -r file; do
      make_room "$file"
      ln -sfT "$folder$file" "$file"
    done
  fi
  lend /usr/sbin/policy-rc.d 755 $'#!/bin/sh\nexit 101\n' # or else Debian's packages start their services
  if [[ ${HOSTS[*]} && $(tail -c 1 /etc/hosts 2>/dev/null) ]]; then echo >>/etc/hosts; fi
  for host in "${HOSTS[@]}"; do echo "$host $HOSTS_MARK" >>/etc/hosts; done
  update_trust
  : >"$RUN/lent"
}
