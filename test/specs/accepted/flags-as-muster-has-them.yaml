# Flags and keys from a cluster that runs, with the values that muster or kubeadm writes anyway.
# kubeadm takes the socket without unix://, and ignores names of checks that it does not know.
# gen: notice: spec.kubernetes.proxy.mode: ipvs is deprecated: Kubernetes plans to disable it by default in 1.40, and to remove it in 1.43; set mode: nftables; for a running cluster see docs/configure/networking.md, "Change the mode"
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-containerd
  kubernetes:
    version: v1.35.8
    criSocket: /run/containerd/containerd.sock
    ignorePreflightErrors: [NumCPU, CoreDNSUnsupportedPlugins]
    kubelet:
      extraArgs: {cgroup-driver: systemd, fail-swap-on: "false", container-runtime-endpoint: "unix:///run/containerd/containerd.sock"}
      config: {evictionHard: {memory.available: 100.0%, imagefs.available: .5%}}
    apiServer: {certSANs: [k8s.example.com], extraArgs: {service-cluster-ip-range: 10.96.0.0/12}}
    controllerManager: {extraArgs: {cluster-cidr: 10.244.0.0/16, cluster-name: k8s}}
    etcd: {extraArgs: {data-dir: /var/lib/etcd}}
    proxy: {config: {mode: ipvs, ipvs: {scheduler: rr}}}
    patches: {ClusterConfiguration: {apiServer: {certSANs: [k8s.example.com]}}}
  system: {swap: keep}
  users: [{name: admin, sshAuthorizedKeys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+"]}]
  nodes: [{name: cp1, role: control-plane, address: 10.0.0.11, taints: []}]
