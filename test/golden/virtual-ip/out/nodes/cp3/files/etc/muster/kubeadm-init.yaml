apiVersion: kubeadm.k8s.io/v1beta4
bootstrapTokens:
  - description: "muster: made by kubeadm init"
    ttl: "15m"
kind: InitConfiguration
localAPIEndpoint:
  advertiseAddress: "10.0.0.13"
  bindPort: 6443
nodeRegistration:
  criSocket: unix:///run/containerd/containerd.sock
  imagePullPolicy: IfNotPresent
  kubeletExtraArgs:
    - name: node-ip
      value: "10.0.0.13"
  name: cp3
---
apiServer:
  certSANs:
    - "10.0.0.100"
  extraArgs:
    - name: admission-control-config-file
      value: /etc/kubernetes/admission/config.yaml
    - name: audit-log-maxage
      value: "30"
    - name: audit-log-maxbackup
      value: "10"
    - name: audit-log-maxsize
      value: "100"
    - name: audit-log-path
      value: /var/log/kubernetes/audit/audit.log
    - name: audit-policy-file
      value: /etc/kubernetes/audit/policy.yaml
    - name: encryption-provider-config
      value: /etc/kubernetes/pki/muster-encryption.yaml
  extraVolumes:
    - hostPath: /etc/kubernetes/audit
      mountPath: /etc/kubernetes/audit
      name: muster-audit-policy-file
      pathType: Directory
      readOnly: true
    - hostPath: /var/log/kubernetes/audit
      mountPath: /var/log/kubernetes/audit
      name: muster-audit-log-path
      pathType: DirectoryOrCreate
    - hostPath: /etc/kubernetes/admission
      mountPath: /etc/kubernetes/admission
      name: muster-admission-control-config-file
      pathType: Directory
      readOnly: true
apiVersion: kubeadm.k8s.io/v1beta4
certificatesDir: /etc/kubernetes/pki
clusterName: moving
controlPlaneEndpoint: k8s.example.com:6443
etcd:
  local:
    dataDir: /var/lib/etcd
kind: ClusterConfiguration
kubernetesVersion: v1.37.3
networking:
  dnsDomain: cluster.local
  podSubnet: "10.244.0.0/16"
  serviceSubnet: "10.96.0.0/12"
---
apiVersion: kubelet.config.k8s.io/v1beta1
cgroupDriver: systemd
kind: KubeletConfiguration
---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: nftables
