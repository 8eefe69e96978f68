apiVersion: kubeadm.k8s.io/v1beta4
bootstrapTokens:
  - description: "muster: made by kubeadm init"
    ttl: "15m"
kind: InitConfiguration
localAPIEndpoint:
  advertiseAddress: "10.1.0.11"
  bindPort: 6443
nodeRegistration:
  criSocket: unix:///run/containerd/containerd.sock
  imagePullPolicy: IfNotPresent
  kubeletExtraArgs:
    - name: node-ip
      value: "10.1.0.11"
  name: cp1
---
apiServer:
  extraArgs:
    - name: encryption-provider-config
      value: /etc/kubernetes/pki/muster-encryption.yaml
apiVersion: kubeadm.k8s.io/v1beta4
certificatesDir: /etc/kubernetes/pki
clusterName: k8s
controlPlaneEndpoint: api.k8s.muster:6443
etcd:
  local:
    dataDir: /var/lib/etcd
kind: ClusterConfiguration
kubernetesVersion: v1.35.11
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
