# shellcheck shell=bash
# For the steps that pull the CNI plugin's images on a control plane. The rendezvous serves their list to workers, so the
# list must contain nothing but the names of images.

# host_network_images: prints the images of those DaemonSets and Deployments on standard input that use the host's
# network. A node needs them before its pod network works. kubectl's errors may quote a Secret, so they are dropped.
host_network_images() {
  local pod=.spec.template.spec
  kubectl patch --local=true -f - --type merge -p '{}' 2>/dev/null \
    -o "jsonpath={.kind} {$pod.hostNetwork} {$pod.initContainers[*].image} {$pod.containers[*].image}{'\n'}" |
    awk '$1 ~ /^(DaemonSet|Deployment)$/ && $2 == "true" { for (i = 3; i <= NF; i++) print $i }'
}

# save_cni_images FUNCTION: saves the images that the function prints.
save_cni_images() {
  trap 'echo "muster: $LABEL: the images of the CNI plugin cannot be listed, and are left to the kubelet"' EXIT
  "$1" | sort -u >"$RUN/cni-images.new"
  mv "$RUN/cni-images.new" "$RUN/cni-images.list"
  trap - EXIT
}

pull_cni_images() {
  local images
  mapfile -t images <"$RUN/cni-images.list"
  pull_together "${images[@]}"
}

# start_cni_pulls FUNCTION: the rendezvous reads the list through a link, which the step verify/nodes removes.
start_cni_pulls() {
  in_background "$1"
  ln -sfn cni-images.list "$RUN/cni-images"
}
