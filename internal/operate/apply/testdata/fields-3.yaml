apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  nodes: [{name: cp, role: control-plane, address: 10.0.0.10}]
  profile: debian12-docker
  kubernetes: {version: v1.34.3}
  docker: {daemon: {max-concurrent-downloads: 3}, insecureRegistries: [r1.example.com]}
  rendezvous:
    delivery: embed # or media
  cni:
    calico:
      chart: https://example.com/tigera-operator-v3.32.1.tgz
      sha256: a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1
      crds: {chart: "https://example.com/crds-v3.32.1.tgz", sha256: a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1}
      values: {installation: {controlPlaneReplicas: 1}}
