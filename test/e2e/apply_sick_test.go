//go:build e2e

package e2e

import "testing"

// An operator finds out why a worker is sick, takes it and a control plane out for hardware work, and then wipes both
// and adds them again. A service fails no request meanwhile, and a volume keeps its files.
func TestApply_SickMachine(t *testing.T) {
	a := newManaged(t, takesPods+"\nkubernetes: {virtualIP: "+virtualIP+"}", "cp2", "cp3", "w1")
	a.gen()
	a.up("cp1", "cp2", "cp3", "w1")
	a.hasProblems()
	a.part("StoppedRuntime", a.findsStoppedRuntime)
	a.part("Report", a.reportsWithoutSecrets)
	a.part("ReadOnlyCredential", a.readerGetsNoJournal)
	a.part("ServiceWorker", a.servicesWorker)
	a.part("ServiceControlPlane", a.servicesHolderOfVIP)
	a.part("WipeControlPlane", func() {
		a.wipesAndAddsAgain("cp3", "pki/ca.key.*muster/rendezvous/node.key.*admin/.kube/config.*/var/lib/cloud/")
	})
	a.part("WipeWorker", func() {
		for range 2 { // the second time, install.sh has set it up
			a.wipesAndAddsAgain("w1", "kubelet/pki/kubelet-client")
		}
	})
}
