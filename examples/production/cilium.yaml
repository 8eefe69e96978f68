# Helm values for Cilium. Muster sets the API endpoint, the pod CIDR and the kube-proxy replacement.

# Restart the pods when a value changes, one node at a time.
rollOutCiliumPods: true
updateStrategy:
  rollingUpdate: {maxUnavailable: 1}
operator:
  rollOutPods: true
envoy:
  rollOutPods: true
  updateStrategy:
    rollingUpdate: {maxUnavailable: 1}
