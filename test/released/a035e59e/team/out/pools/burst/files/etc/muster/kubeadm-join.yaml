apiVersion: kubeadm.k8s.io/v1beta4
discovery:
  file:
    kubeConfigPath: /run/muster/discovery.conf
kind: JoinConfiguration
nodeRegistration:
  criSocket: unix:///run/containerd/containerd.sock
  imagePullPolicy: IfNotPresent
