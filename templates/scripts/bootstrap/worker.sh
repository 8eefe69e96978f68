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
      sleep "$POLL"
      ;;
    *) echo "the rendezvous refuses $1 ($code): $message" && return 1 ;;
    esac
  done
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
    fi
  fi
  kubeadm_once join --config "$KUBEADM_JOIN" "${KUBEADM_FLAGS[@]}"
  ask_until "done" "$claim" "$RUN/done"
  forget
}
