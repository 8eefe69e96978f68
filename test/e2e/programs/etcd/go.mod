// etcd as kubeadm's default etcd image has it.
module muster/test/e2e/programs/etcd

go 1.27.0

require go.etcd.io/etcd/server/v3 v3.6.5
