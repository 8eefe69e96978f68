# shellcheck shell=bash
# For the plan and the download of an upgrade with apt.

# forget_other_minor FOLDER PACKAGE...: removes apt's lists of the sources whose label has another minor version than
# kubeadm among the packages. A mirror may have the new version at the same URL, with an earlier date, because the publisher
# patches each version on its own. apt would then keep its lists without a word.
forget_other_minor() {
  local minor release label
  [[ " ${*:2}" =~ \ kubeadm=([0-9]+\.[0-9]+) ]] || return 0
  minor=${BASH_REMATCH[1]}
  for release in "$1"/*Release; do
    [[ -f $release ]] || continue
    label=$(sed -nE 's/^Label: .*:v([0-9]+\.[0-9]+)$/\1/p' "$release")
    if [[ $label && $label != "$minor" ]]; then rm -f "${release%_*}"_{Packages*,Release.gpg} "$release"; fi
  done
}
