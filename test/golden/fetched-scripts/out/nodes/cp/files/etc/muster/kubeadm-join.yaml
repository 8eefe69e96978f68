apiVersion: kubeadm.k8s.io/v1beta4
controlPlane:
  localAPIEndpoint:
    advertiseAddress: "10.0.1.10"
    bindPort: 6443
discovery:
  file:
    kubeConfigPath: /run/muster/discovery.conf
kind: JoinConfiguration
nodeRegistration:
  criSocket: unix:///run/containerd/containerd.sock
  imagePullPolicy: IfNotPresent
  kubeletExtraArgs:
    - name: node-ip
      value: "10.0.1.10"
    - name: volume-plugin-dir
      value: /opt/libexec/kubernetes/kubelet-plugins/volume/exec/
  name: cp
  taints: []
