# shellcheck shell=bash
# The calls of gen apply that are about add-ons.

# addon_file SIZE: answers with the chart, values or manifest that has a digest. Standard input has the digest, and a URL
# for a file that the machine may lack. gen checks what was downloaded.
addon_file() {
  local request sum url file
  request=$(head -c "$1")
  read -r sum url <<<"$request"
  file=$(maybe find /etc/muster/manifests -type f -exec sha256sum {} + | sed -n "s/^$sum  //p" | sed -n 1p)
  if [[ $file ]]; then
    answer file cat "$file"
  elif [[ $url ]]; then
    answer file maybe download_addon "$url"
  fi
}
download_addon() { echo "url=$1" | curl -gfsL -K - --connect-timeout 20 -m 70; }

kept_crds() { answer kept_crds maybe cat "$APPLY/kept-crds"; }

# report_addon_failure SIZE: makes gen status show the text on standard input.
report_addon_failure() {
  local text phase=apply
  IFS= read -r -N "$1" text
  if recorded addons.paused; then phase=bootstrap; fi
  commit addons.failed
  tell "$phase addons" "$text; what to do: correct the spec, and run gen apply"
}

clear_addon_failure() {
  tell "apply done"
  rm -f "$STATE/addons.failed"
}

# first_boot: says whether the first boot is at a step that installs add-ons, and which ones it has installed. Each step
# creates its log when it begins.
first_boot() {
  local newest
  newest=$(maybe ls -t "$RUN"/bootstrap-*.log | sed -n 1p)
  if [[ $newest =~ -(cni|network-charts|addons).log$ ]] || recorded addons.paused; then answer at_addons echo yes; fi
  answer installed maybe ls "$STATE/addons"
  answer cni maybe cat "$STATE/cni.done"
  answer finished maybe cat "$STATE/bootstrap.done"
}

# pause_first_boot: from here on only gen apply installs add-ons, also if the machine reboots.
pause_first_boot() {
  local name
  commit addons.paused
  systemctl stop muster-bootstrap.service
  for name in cni network addons; do commit "$name.done"; done
}

resume_first_boot() {
  systemctl start --no-block muster-bootstrap.service muster-verify.service
  rm -f "$STATE/addons.paused"
}
