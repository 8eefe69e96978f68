# shellcheck shell=bash
step "shortening the period of CoreDNS's readiness probe" "see kubectl --kubeconfig $ADMIN -n kube-system get deployment coredns"

# With kubeadm's period, CoreDNS runs for up to ten seconds before it gets requests. A pod that fails still has 30 seconds.
# Only the founder changes this, before the pod network lets CoreDNS start.
PROBE='{"name":"coredns","readinessProbe":{"periodSeconds":1,"failureThreshold":30}}'

done_already() { ! recorded init.done || recorded dns-probe.done; }

# coredns_state: prints the Deployment's generation, its ready pods, and the probe's period and threshold.
coredns_state() {
  local probe='.spec.template.spec.containers[0].readinessProbe'
  kubectl_admin -n kube-system get deployment/coredns --ignore-not-found \
    -o "jsonpath={.metadata.generation},{.status.readyReplicas},{$probe.periodSeconds},{$probe.failureThreshold}"
}

# run_step: patches only what kubeadm has just made. After a power cut the cluster may be in use by now.
run_step() {
  local state
  state=$(coredns_state)
  if [[ $state == 1,,10,3 ]]; then
    kubectl_admin -n kube-system patch deployment coredns --field-manager=muster-first-boot \
      -p "{\"spec\":{\"template\":{\"spec\":{\"containers\":[$PROBE]}}}}" ||
      say "$LABEL: CoreDNS cannot be patched; going on without that"
  fi
  commit dns-probe.done
}
