// The patch of etcd 3.5 that all members get before they go to 3.6.
module muster/test/e2e/programs/etcd

go 1.27.0

require go.etcd.io/etcd/server/v3 v3.5.32
