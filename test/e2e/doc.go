// Package e2e boots whole machines from nothing but what gen wrote, and waits until they are a cluster. It tests the
// claim of the README. It owns the cases, and the host of the machines with their disks, network and control groups.
// The files machines/*/machine.mk build what the machines run.
//
// The package may read a machine's files. It must never write one, run a command in a machine, or help it in another
// way. If a case finds a fault, the documents have to change. The cases run only with the build tag e2e and as root,
// by `make e2e CASES=NAME`.
package e2e
