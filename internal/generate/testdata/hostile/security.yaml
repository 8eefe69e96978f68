# The fields for the API server's security, the secrets' fingerprint, the firewall's sources, and Calico's values.
apiVersion: muster/v1
kind: Cluster
metadata: {name: hostile-security}
spec:
  profile: debian12-containerd
  secretsFingerprint: 3f9a:12bc:77d0:e1f4:08c5
  revoked: [nodes/gone, pools/gone]
  kubernetes:
    version: v1.35.12
    audit: {policy: ./policy.yml}
    podSecurity: {enforce: baseline, warn: restricted, audit: privileged, exemptNamespaces: [storage]}
  cni: {calico: {values: {podLabels: {x-first: plain}}}}
  system: {firewall: ports, firewallTrusted: [10.7.0.0/24], firewallFrom: [10.9.0.0/24]}
  commands: {before: [echo first, echo second, echo third, echo fourth], after: [echo fifth, echo sixth, echo seventh, echo eighth]}
  nodes:
    - {name: security-cp, role: control-plane, address: 10.7.0.11, users: [{name: oper, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIB8Ht8Z3j6yDWPBHQtOp/R9rjWvfMYo3MSA/K6q8D86r oper@example.com]}]}
    - {name: security-worker, role: worker, address: 10.7.0.12}
