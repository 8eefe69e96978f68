apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  nodes: [{name: cp, role: control-plane, address: 10.0.0.10}]
  profile: debian12-crio
  kubernetes:
    version: v1.34.3
    audit: {policy: ./policy1.yaml}
    proxy:
      mode: ipvs
      scheduler: rr # or wrr
  crio: {config: {crio: {runtime: {pids_limit: 2001}}}}
  helm: {url: "https://example.com/helm1.tar.gz", sha256: a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1}
  cni: {cilium: {chart: "https://example.com/cilium-1.19.1.tgz", valuesFiles: [./values1.yaml], sha256: a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1}}
  system:
    firewall: disabled # or ports
    podMetadataAccess: allowed # or blocked
  network:
    interface: eth0
    gateway: 10.0.0.1
    nameservers: [10.0.0.1]
    accept-ra: true # or false
    netmask: 255.255.255.0 # or 255.255.0.0
    routes: [{to: 10.5.0.0/16, via: 10.0.0.2, on-link: true}]
