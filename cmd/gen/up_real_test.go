//go:build linux

package main

import (
	"os"
	"strings"
	"testing"
)

func TestUpWithAFurtherSpec(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	d, gen := withMachines(t)
	d.must(os.WriteFile("laptop.yaml", []byte(`metadata: {name: k8s}
spec: {rendezvous: {delivery: url, url: "https://files.example.com/rendezvous?signature=only-for-tests"}}
`), 0o644))
	up := append([]string{"up", "-spec", "cluster.yaml", "-spec", "laptop.yaml", "-out", "none"}, startOnly[1:]...)
	gen(3, `add -secrets cluster.secrets`, up...)

	// The other order: the virtual machines have their secrets first.
	d.must(os.Rename("cluster.secrets", "away"))
	said := gen(3, `rendezvous binary from https://files.example.com/.* do not replace it`, up...)
	if strings.Contains(said, "upload it from") || strings.Contains(said, "from https://files.example.com/rendezvous?signature=only") {
		t.Error(said)
	}
	d.must(os.Rename("away", "cluster.secrets"))
	gen(2, `add -real for the real cluster`, "revoke", "w1")
	gen(0, `deleted`, "down", "-cluster", "k8s", "-delete")
}
