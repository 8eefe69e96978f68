// etcd as the default etcd image of kubeadm 1.37 has it.
module muster/test/e2e/programs/etcd

go 1.27.0

require go.etcd.io/etcd/server/v3 v3.7.0
