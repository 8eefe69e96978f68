# shellcheck shell=bash
step "joining the cluster through the rendezvous" \
  "see gen status, or rendezvous status on a control plane; journalctl -u kubelet; $ENDPOINT must answer"
shows "$PHASES"

# forget deletes the credential after the join is reported, so without it there is nothing left to do.
done_already() { kubeadm_done join && [[ ! -e $GRANT ]]; }

# joined: checks whether an interrupted run has joined this machine already, before it could write that down. kubeadm
# would then refuse the name.
joined() {
  [[ -e $STATE/join.started && -s /etc/kubernetes/kubelet.conf && -s /var/lib/kubelet/pki/kubelet-client-current.pem ]] &&
    [[ $(curl -sS --noproxy '*' -m 10 http://127.0.0.1:10248/healthz) == ok ]]
}

# ask_until CALL BODY FILE: repeats a call to the rendezvous while there is no answer, or one that may change by itself
# (408, 409, 5xx). After other answers the step fails, because people have to act.
ask_until() {
  until ask "$@"; do
    case $code in
    000 | 40[89] | 5??)
      waiting "the rendezvous: $message"
      sleep "${MUSTER_POLL:-1}" # the controller manager works about a second after kubeadm init
      ;;
    *) echo "the rendezvous refuses $1 ($code): $message" && return 1 ;;
    esac
  done
}

# discovered KEY: prints a value of the rendezvous' answer, which is a kubeconfig in JSON.
discovered() { sed -n "s/.*\"$1\":\"\([^\"]*\)\".*/\1/p" "$RUN/discovery.conf"; }

# controllers_work: checks that the controller manager has signed the public ConfigMap cluster-info for some token. A
# cluster that does not show it, as one without anonymous requests, is not waited for.
controllers_work() {
  local info
  if ! info=$(curl -fsS --noproxy '*' -m 5 --cacert "$RUN/cluster-ca.crt" \
    "$(discovered server)/api/v1/namespaces/kube-public/configmaps/cluster-info" || exit); then
    echo "cluster-info cannot be read: joining without waiting for the controller manager"
    return 0
  fi
  [[ $info == *jws-kubeconfig-* ]]
}

# hold_kubelet: kubeadm init ends some seconds before the controller manager signs certificates. A kubelet that
# starts meanwhile is refused several times and backs off, and its first pods fail with "services have not yet been
# read". So the kubelet waits for a lock, while kubeadm join does its other work. kubeadm has systemd read the units again.
hold_kubelet() {
  local folder=/run/systemd/system/kubelet.service.d
  discovered certificate-authority-data | base64 -d >"$RUN/cluster-ca.crt"
  mkdir -p "$folder"
  printf '[Service]\nExecStartPre=-/usr/bin/flock %s true\n' "$RUN/kubelet.lock" >"$folder/muster.conf"
  {
    flock 8
    POLL=0.2 WAIT=$((WAIT / 10)) wait_for controllers_work || echo "the controller manager has not signed cluster-info: joining anyway" &
  } 8>"$RUN/kubelet.lock"
}

# forget: deletes this machine's credential, and cloud-init's copies of the document. obj.pkl is such a copy, and
# cloud-init does not need it because it is off. A seed that an installer has copied to the disk keeps its files, but
# with an empty user-data. A boot medium is not changed.
forget() {
  retire_cloud_init
  rm -f /var/lib/cloud/instances/*/{*.txt*,obj.pkl} "$RUN/discovery.conf"
  truncate -cs0 /var/lib/cloud/seed/*/user-data || :
  rm -f "$GRANT"
  sync
}

run_step() {
  local machine claim code message
  machine=$(</etc/machine-id)
  claim="{\"name\":\"$NODE_NAME\",\"machine\":\"$machine\"}"
  if ! recorded join.done; then
    if joined; then
      rm -f /etc/kubernetes/bootstrap-kubelet.conf # has a token; kubeadm join would have deleted it at its end
      commit join.done
    else
      ask_until enrol "$claim" "$RUN/discovery.conf"
      pin_name "$NODE_NAME"
      hold_kubelet
    fi
  fi
  drop_removed_access wait
  kubeadm_once join --config "$KUBEADM_JOIN" --node-name "$NODE_NAME" "${KUBEADM_FLAGS[@]}"
  ask_until "done" "$claim" "$RUN/done"
  forget
}
