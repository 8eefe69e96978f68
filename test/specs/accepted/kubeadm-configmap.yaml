# The ConfigMap kubeadm-config of a cluster with the same settings.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: ubuntu2404-containerd
  users: [{name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]}]
  kubernetes:
    version: v1.34.4
    patches:
      ClusterConfiguration:
        apiServer: {}
        apiVersion: kubeadm.k8s.io/v1beta4
        caCertificateValidityPeriod: 87600h0m0s
        certificateValidityPeriod: 8760h0m0s
        certificatesDir: /etc/kubernetes/pki
        clusterName: k8s
        controllerManager: {}
        dns: {}
        encryptionAlgorithm: RSA-2048
        etcd: {local: {dataDir: /var/lib/etcd}}
        imageRepository: registry.k8s.io
        kind: ClusterConfiguration
        kubernetesVersion: v1.34.4
        networking: {dnsDomain: cluster.local, podSubnet: 10.244.0.0/16, serviceSubnet: 10.96.0.0/12}
        proxy: {}
        scheduler: {}
  nodes:
    - {name: k8s-master, role: control-plane, address: 192.168.31.130}
    - {name: k8s-node1, role: worker, address: 192.168.31.131}
