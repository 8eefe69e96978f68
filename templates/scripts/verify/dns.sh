# shellcheck shell=bash
step "waiting for the cluster's DNS" "see kubectl --kubeconfig $ADMIN -n kube-system describe pods -l k8s-app=kube-dns"

# dns_runs: checks that a pod of CoreDNS is ready, or that the cluster wants none.
dns_runs() {
  local counts wanted ready
  counts=$(kubectl_admin -n kube-system get deployment coredns --ignore-not-found -o 'jsonpath={.spec.replicas} {.status.readyReplicas}') ||
    return
  read -r wanted ready <<<"$counts"
  ((${wanted:-0} == 0 || ${ready:-0} > 0))
}

done_already() { [[ -e $RUN/dns ]] || dns_runs; }

# The wait is limited, because CoreDNS may have no node yet: all may have taints until a pool grows or a cloud's
# controller is installed.
run_step() {
  waiting "a pod of CoreDNS to be ready"
  wait_for dns_runs || say "$LABEL: no pod of CoreDNS is ready after $WAIT s, so pods resolve no names yet; $ADVICE"
  : >"$RUN/dns"
}
