// The patch of etcd 3.6 that all members need before 3.7.
module muster/test/e2e/programs/etcd

go 1.27.0

require go.etcd.io/etcd/server/v3 v3.6.11
