# Fields that no other spec of TestNoPrivateTextReachesGoldenFiles has with a text that it can change.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: flatcar-containerd
  check: {accept: [spec.kubernetes, "spec.nodes[cp1]", "spec.nodes[cp2]"]}
  system: {timezone: Etc/GMT+1}
  charts: [{name: web, repo: "https://example.com/r1", chart: web, version: 1.0.0}]
  kubernetes:
    version: v1.36.9
    digests:
      https://dl.k8s.io/release/v1.36.9/bin/linux/amd64/kubeadm: 10d054585907f2c8bb823c84f6a66b3bd2a474c3d795475f04e9a44f78650fe0
      https://dl.k8s.io/release/v1.36.9/bin/linux/amd64/kubelet: 10d054585907f2c8bb823c84f6a66b3bd2a474c3d795475f04e9a44f78650fe1
      https://dl.k8s.io/release/v1.36.9/bin/linux/amd64/kubectl: 10d054585907f2c8bb823c84f6a66b3bd2a474c3d795475f04e9a44f78650fe2
      https://example.com/r1/web:1.0.0: a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1
      https://example.com/r2/web:1.0.0: a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1
    featureGates: {Gate1: true}
    apiServer: {extraArgs: {flag1: value1}}
    controllerManager: {extraArgs: {flag1: value1}}
    etcd: {extraArgs: {flag1: value1}}
    kubelet: {extraArgs: {flag1: value1}}
  nodes: [{name: cp1, role: control-plane, address: 10.0.0.11}]
