# shellcheck shell=bash
# For gen apply: its folders, and questions to this machine's parts of the cluster.

# shellcheck disable=SC2034 # jobs and calls use them
APPLY=$STATE/apply JOB=$STATE/apply/job STAGED=$STATE/apply/staged PODS=/etc/kubernetes/manifests UNIT=muster-apply.service
READY='{.status.conditions[?(@.type=="Ready")].status}'

# image_in MANIFEST, flag_in PROGRAM FLAG: print values of static pods.
image_in() { sed -n 's/^[ -]*image: *//p' "$1" | tr -d "\"'" | sed -n 1p; }
flag_in() { sed -n "s/^ *- --$2=//p" "$PODS/$1.yaml" | tail -n 1; }

# own_api ARGUMENT...: runs kubectl with this machine's own API server.
own_api() {
  local host
  host=$(flag_in kube-apiserver advertise-address)
  if [[ $host == *:* ]]; then host=[$host]; fi
  kubectl --kubeconfig "$ADMIN" --server "https://$host:$(flag_in kube-apiserver secure-port)" \
    --cache-dir "$RUN/kubectl" --request-timeout 10s -n kube-system "$@"
}

# restart_pod PROGRAM ANNOTATION VALUE: the kubelet makes a static pod anew when its manifest changes, with every runtime.
# It ignores names with a dot first. The manifest keeps its time, by which gen apply finds manual edits.
restart_pod() {
  local new=$PODS/.$1.muster-new
  cp -p "$PODS/$1.yaml" "$new"
  kubectl patch --local=true -f "$PODS/$1.yaml" --type merge -p "{\"metadata\":{\"annotations\":{\"$2\":\"$3\"}}}" -o yaml >"$new"
  touch -r "$PODS/$1.yaml" "$new"
  rename_synced "$new" "$PODS/$1.yaml"
}

# pod_restarted POD ANNOTATION VALUE: checks that the pod which restart_pod has caused is ready.
pod_restarted() { [[ $(own_api get pod "$1" -o "jsonpath={.metadata.annotations.$2} $READY" 2>&1) == "$3 True" ]]; }

# own_etcd_says PATH [ARGUMENT...]: asks this machine's member of etcd.
own_etcd_says() {
  local urls
  urls=$(flag_in etcd advertise-client-urls)
  etcd_says "${urls%%,*}" "$@"
}

# etcd_says URL PATH [ARGUMENT...]
etcd_says() {
  local tls=$CERTIFICATES_DIR/etcd
  curl -sS -m 10 --noproxy '*' --http1.1 --cacert "$tls/ca.crt" --cert "$tls/healthcheck-client.crt" --key "$tls/healthcheck-client.key" \
    "${@:3}" "$1$2"
}
