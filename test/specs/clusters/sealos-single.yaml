# One machine with an audit log, from a Sealos Clusterfile.
apiVersion: muster/v1
kind: Cluster
metadata: {name: default}
spec:
  profile: ubuntu2204-containerd
  kubernetes:
    version: v1.35.8
    controlPlaneEndpoint: apiserver.cluster.local:6443
    networking: {podSubnet: 100.64.0.0/10, serviceSubnet: 10.96.0.0/22}
    proxy: {mode: ipvs, config: {metricsBindAddress: "0.0.0.0:10249", ipvs: {excludeCIDRs: [10.103.0.2/32]}}}
    kubelet: {config: {evictionHard: {imagefs.available: 15%, memory.available: 100Mi, nodefs.available: 10%, nodefs.inodesFree: 5%}}}
    audit: Metadata
    apiServer:
      certSANs: [127.0.0.1, apiserver.cluster.local, 10.103.0.2]
      extraArgs:
        audit-log-maxage: "7"
        audit-log-path: /var/log/kubernetes/audit.log
        enable-aggregator-routing: "true"
    controllerManager: {extraArgs: {bind-address: 0.0.0.0, cluster-signing-duration: 876000h}}
    scheduler: {extraArgs: {bind-address: 0.0.0.0}}
    etcd: {extraArgs: {listen-metrics-urls: "http://0.0.0.0:2381"}}
    patches:
      ClusterConfiguration:
        apiServer: {extraVolumes: [{name: localtime, hostPath: /etc/localtime, mountPath: /etc/localtime, readOnly: true, pathType: File}]}
        controllerManager: {extraVolumes: [{name: localtime, hostPath: /etc/localtime, mountPath: /etc/localtime, readOnly: true, pathType: File}]}
        scheduler: {extraVolumes: [{name: localtime, hostPath: /etc/localtime, mountPath: /etc/localtime, readOnly: true, pathType: File}]}
  cni: {none: {}}
  users: [{name: root, sshAuthorizedKeys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJwYlhYw+VDxNE0yDVQpzWiH+Brmiso3vaREitflcnY9 ops@example.com"]}]
  controlPlane: {taints: []}
  nodes: [{name: master, role: control-plane, address: 10.80.0.243, aliases: [apiserver.cluster.local]}]
