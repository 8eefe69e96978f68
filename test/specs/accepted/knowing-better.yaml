# Each of these is an error that rests on another program, so check.accept silences it.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-containerd
  kubernetes:
    version: v1.35.8
    patches: {ClusterConfiguration: {apiServer: {extraVolumes: [{name: Audit_Log, hostPath: /var/audit, mountPath: /var/audit}]}}}
  manifests: [./policy.yml]
  system: {sysctl: {net.bridge.bridge-nf-call-ip6tables: "0"}}
  commands: {before: ["swapon /dev/sdb && make && swapoff -a"]}
  files: [{path: /etc/fstab, contents: "LABEL=root / ext4 defaults 0 1\n"}]
  containerd: {config: {plugins: {io.containerd.grpc.v1.cri: {registry: {config_path: "/etc/containerd/certs.d:/etc/docker/certs.d"}}}}}
  check:
    accept: [spec.kubernetes.patches, spec.manifests, spec.system.sysctl, spec.commands, spec.files, spec.containerd]
  users: [{name: admin, sshAuthorizedKeys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+"]}]
  nodes: [{name: cp1, role: control-plane, address: 10.0.0.11, taints: []}]
