# A KubeOne cluster at a VMware Cloud Director, with workers that come and go.
apiVersion: muster/v1
kind: Cluster
metadata: {name: kubeone}
spec:
  profile: ubuntu2204-containerd
  platform: vsphere
  rendezvous: {delivery: url, url: "https://files.example.com/rendezvous-amd64"}
  kubernetes:
    version: v1.35.8
    controlPlaneEndpoint: my-kubernetes.example.com:6443
    proxy: {mode: none}
    apiServer:
      extraArgs:
        oidc-issuer-url: https://dex.my-kubernetes.example.com/dex
        oidc-client-id: kubernetes
        oidc-username-prefix: "oidc:"
        oidc-groups-claim: groups
        oidc-groups-prefix: "oidc:"
  cni: {cilium: {}}
  manifests: [./manifests/csi.yaml, ./manifests/cluster-autoscaler.yaml]
  packages: {extra: [unattended-upgrades]}
  users: [{name: ops, sshAuthorizedKeys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJwYlhYw+VDxNE0yDVQpzWiH+Brmiso3vaREitflcnY9 ops@example.com"], sudo: "ALL=(ALL) NOPASSWD:ALL", kubeconfig: true}]
  worker:
    kubernetes: {kubelet: {maxPods: 110, config: {kubeReserved: {cpu: 200m, memory: 300Mi}, systemReserved: {cpu: 200m, memory: 200Mi}}}}
  nodes:
    - {name: kubeone-cp-0, role: control-plane, address: 10.9.0.10}
    - {name: kubeone-cp-1, role: control-plane, address: 10.9.0.11}
    - {name: kubeone-cp-2, role: control-plane, address: 10.9.0.12}
  pools:
    - {name: kubeone-worker-pool, role: worker, maxNodes: 5, labels: {workerset: kubeone-worker-pool}}
