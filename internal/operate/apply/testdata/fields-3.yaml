apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  nodes: [{name: cp, role: control-plane, address: 10.0.0.10}]
  profile: debian12-docker
  charts: [{name: web, repo: "https://example.com/r1", chart: web, version: 1.0.0, valuesFiles: [./values1.yaml]}]
  kubernetes:
    version: v1.34.3
    digests:
      "https://example.com/r1/web:1.0.0": b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1
      "https://example.com/r2/web:1.0.0": b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1
      "https://example.com/r1/web:1.0.1": c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1
  docker: {daemon: {max-concurrent-downloads: 3}, insecureRegistries: [r1.example.com]}
  rendezvous:
    delivery: embed # or media
  cni:
    calico:
      chart: https://example.com/tigera-operator-v3.32.1.tgz
      sha256: a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1
      crds: {chart: "https://example.com/crds-v3.32.1.tgz", sha256: a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1}
      valuesFiles: [./values1.yaml]
      values: {installation: {controlPlaneReplicas: 1}}
