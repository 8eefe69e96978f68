# The settings of the CIS benchmark, in both formats, with Pod Security in the same file as the limits of events.
apiVersion: muster/v1
kind: Cluster
metadata: {name: hardened}
spec:
  profile: debian12-containerd
  kubernetes: {version: v1.34.11, hardening: cis, podSecurity: baseline}
  nodes:
    - {name: cp1, role: control-plane, address: 10.1.0.11, profile: flatcar-containerd}
  pools:
    - {name: burst, role: worker, maxNodes: 10}
