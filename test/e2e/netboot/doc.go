// Package netboot boots machines under QEMU from gen serve, next to a router, and installs a tiny image on them. The
// cases have the build tag e2e, and need root: make test-netboot.
package netboot
