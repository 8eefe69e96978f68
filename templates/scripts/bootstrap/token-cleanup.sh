# shellcheck shell=bash
step "deleting the token that kubeadm init made" "see kubectl --kubeconfig $ADMIN -n kube-system get secrets"

# kubeadm init always makes a token. Nobody needs it, because each node gets its own. The step finds it by its
# description, so that it never deletes the token of a node that is joining.
DESCRIPTION=$(printf %s 'muster: made by kubeadm init' | base64)

# first_tokens: prints the names of the Secrets with this description.
first_tokens() {
  local list name description
  list=$(kubectl_admin -n kube-system get secrets --field-selector type=bootstrap.kubernetes.io/token \
    -o 'jsonpath={range .items[*]}{.metadata.name} {.data.description}{"\n"}{end}') || return
  while read -r name description; do
    if [[ $name && $description == "$DESCRIPTION" ]]; then echo "$name"; fi
  done <<<"$list"
}

done_already() { recorded token-cleanup.done; }

run_step() {
  local names
  names=$(first_tokens)
  for name in $names; do kubectl_admin -n kube-system delete secret "$name" --wait=false >/dev/null; done
  commit token-cleanup.done
}
