package main

import (
	"fmt"
	"os"
)

// With -v the real pause prints its version and ends. kubeadm upgrade runs that as a job, to see that the cluster can run pods.
func init() {
	if len(os.Args) > 1 && os.Args[1] == "-v" {
		fmt.Println("pause of Muster's tests")
		os.Exit(0)
	}
}
