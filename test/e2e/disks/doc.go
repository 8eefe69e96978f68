// Package disks boots a small Debian 13 in QEMU, whose disks are files. It runs the first boot's steps for disks, the
// jobs of gen apply that add and replace disks, and the manual's recipes for disks and networks. make test-disks runs
// it. make test-proxy changes the mode of kube-proxy in the same guest.
package disks
