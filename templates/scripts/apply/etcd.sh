# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "updating etcd" "see /var/log/pods/kube-system_etcd-*"

updated() { [[ $(own_api get pod "etcd-$node" -o "jsonpath={.spec.containers[0].image} $READY" 2>&1) == "$etcd_image True" ]]; }

run_step() {
  back_up "$PODS/etcd.yaml"
  sed "/^[ -]*image: /s|$(image_in "$PODS/etcd.yaml")|$etcd_image|" "$PODS/etcd.yaml" >"$JOB/manifest"
  install_file "$JOB/manifest" "$PODS/etcd.yaml" 600 root:root
  wait_for updated || fail "etcd is not ready with $etcd_image"
  mark_unedited etcd.yaml
}
