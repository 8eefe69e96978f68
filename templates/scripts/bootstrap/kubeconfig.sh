# shellcheck shell=bash
step "giving root and the spec's users a kubeconfig" "the users of the spec must exist: see getent passwd ${KUBECONFIG_USERS[*]}"

USERS=(root)
for user in "${KUBECONFIG_USERS[@]}"; do
  if [[ ! -e $RUN/no-kubeconfig.$user ]]; then USERS+=("$user"); fi # see drop_access
done

home_of() { getent passwd "$1" | cut -d: -f6; }

done_already() {
  local user file
  for user in "${USERS[@]}"; do
    file=$(home_of "$user")/.kube/config
    if ! cmp -s "$ADMIN" "$file" || [[ $(stat -c '%a %U' "$file") != "600 $user" ]]; then echo "$user has no kubeconfig" && return 1; fi
  done
}

# Each user writes the file. If root did, it could follow a link that a user has put there. Another kubeconfig
# stays as config.~1~, because the home folder may be on a server.
# shellcheck disable=SC2016 # the inner shell expands it
run_step() {
  local user
  for user in "${USERS[@]}"; do
    HOME=$(home_of "$user") runuser -u "$user" -- bash -c 'umask 077 && mkdir -p ~/.kube && cd ~/.kube && '\
'cat >config.muster-new && sync config.muster-new && keep=none && { cmp -s config.muster-new config || keep=numbered; } && '\
'mv -fT --backup=$keep config.muster-new config' <"$ADMIN"
  done
}
