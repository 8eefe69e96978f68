# shellcheck shell=bash
# The tutorial's commands, as somebody would put them into one script for all machines, with a fixed token: what `make
# bench-boot` holds Muster against. The harness puts the files that the tutorial has people type, and these variables,
# in front: ADDRESS MASTER IMAGES MIRROR.
set -eu
token=abcdef.0123456789abcdef # made for this test

# part NAME: in the words in which Muster's own steps tell the console that they are done.
part() { echo "muster: script 1/1 $1: done" >/dev/console; }
part start

swapoff -a
sed -i '/\sswap\s/s/^/#/' /etc/fstab
for repository in base docker-ce kubernetes; do rpm --import "http://$MIRROR/$repository/KEY"; done
yum -y install --setopt=obsoletes=0 --disableexcludes=all conntrack-tools ebtables ethtool ipset ipvsadm socat \
  docker-ce-19.03.15-3.el7 docker-ce-cli-19.03.15-3.el7 containerd.io kubelet-1.17.4-0 kubeadm-1.17.4-0 kubectl-1.17.4-0
part packages

systemctl enable --now docker
for image in $IMAGES; do docker load -i "$image"; done
part images

systemctl enable kubelet
if [ "$ADDRESS" = "$MASTER" ]; then
  cat >/root/kubeadm.yaml <<END
apiVersion: kubeadm.k8s.io/v1beta2
kind: InitConfiguration
bootstrapTokens: [{token: $token}]
localAPIEndpoint: {advertiseAddress: $ADDRESS}
---
apiVersion: kubeadm.k8s.io/v1beta2
kind: ClusterConfiguration
kubernetesVersion: v1.17.4
imageRepository: registry.aliyuncs.com/google_containers
networking: {podSubnet: 10.244.0.0/16, serviceSubnet: 10.96.0.0/12}
---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: ipvs
conntrack: {maxPerCore: 0, min: 0}
END
  kubeadm init --config /root/kubeadm.yaml
  kubectl --kubeconfig /etc/kubernetes/admin.conf apply -f /etc/muster/manifests/flannel.yaml
else
  until curl -ksf "https://$MASTER:6443/healthz"; do sleep 1; done
  until kubeadm join "$MASTER:6443" --token "$token" --discovery-token-unsafe-skip-ca-verification; do sleep 1; done
fi
part kubeadm
