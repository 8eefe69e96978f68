// The newest containerd, for the machine Newest.
module muster/test/e2e/programs/containerd

go 1.27.0

require github.com/containerd/containerd/v2 v2.4.3
