# shellcheck shell=bash
# For the steps that make the system trust the CAs in TRUST_FILES.

# trust_sum: prints a digest of the CAs that are on the machine by now.
trust_sum() { { cat /dev/null "${TRUST_FILES[@]}" 2>/dev/null || :; } | sha256sum; }

trust_current() { [[ ! ${TRUST_FILES[*]} ]] || recorded trust "$(trust_sum)"; }

# renew_trust: makes the system's store of CAs anew. A program that runs keeps the CAs that it has read.
renew_trust() {
  local file store=/etc/ssl/certs
  if command -v update-ca-trust >/dev/null; then
    update-ca-trust
  elif command -v update-ca-certificates >/dev/null; then
    # Debian's script notices neither that a local file has changed nor that it is gone. --fresh would, but it takes all
    # other CAs away for a while.
    find "$store/" -lname '/usr/local/share/ca-certificates/*' -delete
    update-ca-certificates
    find "$store/" -name '????????.[0-9]' -xtype l -delete
  elif ! command -v apt-get >/dev/null; then
    echo "this system has neither update-ca-trust nor update-ca-certificates" && return 1
  else # apt reads this file, and the package ca-certificates will write it again
    for file in "${TRUST_FILES[@]}"; do
      if [[ -f $file ]]; then cat "$file" && echo; fi
    done | atomic_write "$store/ca-certificates.crt"
  fi
  sync -f /etc 2>/dev/null || sync
  commit trust "$(trust_sum)"
}
