# shellcheck shell=bash
step "shortening the period of CoreDNS's readiness probe" "see kubectl --kubeconfig $ADMIN -n kube-system get deployment coredns"

# With kubeadm's period, CoreDNS runs for up to ten seconds before it gets requests. A pod that fails still has 30 seconds.
# Only the founder changes this, before the pod network lets CoreDNS start.
PROBE='{"name":"coredns","readinessProbe":{"periodSeconds":1,"failureThreshold":30}}'

done_already() { ! recorded init.done || recorded dns-probe.done; }

run_step() {
  # The spec may have switched CoreDNS off.
  kubectl_admin -n kube-system patch deployment coredns -p "{\"spec\":{\"template\":{\"spec\":{\"containers\":[$PROBE]}}}}" ||
    say "$LABEL: CoreDNS cannot be patched; going on without that"
  commit dns-probe.done
}
