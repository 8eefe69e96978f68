//go:build e2e

package e2e

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// aging is the cluster of TestDebian12_VirtualIP in its part about kubernetes.renewCertificates.
type aging struct {
	*cluster
	planes []string
}

const (
	renewalService = "muster-renew-certificates.service"
	agingPKI       = "etc/kubernetes/certs/"
	restarting     = "var/lib/muster/renewal/restarting"
	// startTimes prints when the programs of a control plane have started, in seconds since 1970. The kernel shortens their names.
	startTimes = `for name in etcd kube-apiserver kube-controller kube-scheduler; do
  echo $(($(date +%s) - $(ps -o etimes= -p "$(pgrep -ox $name)")))
done`
)

// shell runs commands as root on a machine, until the first one fails. It returns their output.
func (a aging) shell(name, commands string) string {
	a.t.Helper()
	return a.machine(name).inside(a.t, "bash", "-ec", commands)
}

func (a aging) file(name, path string) string {
	a.t.Helper()
	text, err := os.ReadFile(a.machine(name).path(path))
	must(a.t, err)
	return string(text)
}

func (a aging) pair(name, certificate string) tls.Certificate {
	a.t.Helper()
	return loadPair(a.t, a.machine(name).path(agingPKI+certificate))
}

func loadPair(t testing.TB, path string) tls.Certificate {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(path+".crt", path+".key")
	must(t, err)
	return pair
}

// renewsNothing runs the service while the end is far. It changes only the copies of admin.conf, if these are old.
func (a aging) renewsNothing() {
	a.t.Helper()
	for _, name := range a.planes {
		a.wait(time.Minute, "the timer of "+name+" has run by itself", func() string {
			if !a.machine(name).has("var/lib/muster/renewal/copied") {
				return "it has not"
			}
			return ""
		})
		before := a.file(name, "etc/kubernetes/admin.conf")
		a.shell(name, "systemctl start "+renewalService)
		if a.file(name, "etc/kubernetes/admin.conf") != before {
			a.t.Errorf("%s has renewed certificates whose end is far", name)
		}
		a.hasCopies(name)
	}
}

func (a aging) hasCopies(name string) {
	a.t.Helper()
	for _, home := range []string{"root", "home/admin"} {
		if a.file(name, home+"/.kube/config") != a.file(name, "etc/kubernetes/admin.conf") {
			a.t.Errorf("%s has an old kubeconfig in /%s", name, home)
		}
	}
}

// setDaysLeft signs a certificate again, because the machines' clock is the host's, and cannot be set. The paths lack .crt and .key.
func setDaysLeft(t testing.TB, certificate, authority string, days, lifetime int) {
	t.Helper()
	ca := loadPair(t, authority)
	own := loadPair(t, certificate).Leaf
	own.NotBefore = time.Now().AddDate(0, 0, days-lifetime)
	own.NotAfter = time.Now().AddDate(0, 0, days)
	der, err := x509.CreateCertificate(rand.Reader, own, ca.Leaf, own.PublicKey, ca.PrivateKey)
	must(t, err)
	must(t, os.WriteFile(certificate+".new", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o644))
	must(t, os.Rename(certificate+".new", certificate+".crt"))
}

// renews starts the service on all control planes at once. The first one that restarts its etcd loses its power.
func (a aging) renews() {
	a.t.Helper()
	begin := time.Now()
	before := map[string]string{}
	for _, name := range a.planes {
		before[name] = a.file(name, "etc/kubernetes/admin.conf")
		pki := a.machine(name).path(agingPKI)
		setDaysLeft(a.t, pki+"/apiserver-kubelet-client", pki+"/ca", 25, 200)
	}
	for _, name := range a.planes {
		a.shell(name, "systemctl start --no-block "+renewalService)
	}
	cut := false
	for done := []string{}; len(done) < len(a.planes); time.Sleep(200 * time.Millisecond) {
		var busy []string
		for _, name := range a.planes {
			marked := strings.Contains(a.file(name, "etc/kubernetes/manifests/etcd.yaml"), "muster-certificates-renewed")
			switch m := a.machine(name); {
			case m.has(restarting):
				busy = append(busy, name)
				if marked && !cut {
					cut = true
					m.cut(a.t)
					m.boot(a.t)
				}
			case marked && !slices.Contains(done, name):
				done = append(done, name)
				a.t.Logf("%s has renewed its certificates after %.0f s", name, time.Since(begin).Seconds())
			}
		}
		if len(busy) > 1 {
			a.t.Fatalf("%v restart their programs at the same time", busy)
		}
		if time.Since(begin) > patience {
			a.t.Fatalf("only %v have renewed their certificates", done)
		}
	}
	if !cut {
		a.t.Error("no machine lost its power")
	}
	for _, name := range a.planes {
		a.t.Logf("%s:\n%s", name, a.shell(name, "systemctl start "+renewalService+"; journalctl -o cat -u "+renewalService))
		if a.file(name, "etc/kubernetes/admin.conf") == before[name] {
			a.t.Errorf("%s has its old admin.conf", name)
		}
		a.hasCopies(name)
		a.usesNew(name, begin)
	}
	if leases := a.mustKubectl("-n", "kube-system", "get", "leases", "-o", "name"); strings.Contains(leases, "muster-renew") {
		a.t.Errorf("a control plane has kept its turn: %s", leases)
	}
}

// usesNew checks that the servers show certificates from after a time, of the kind that the spec asks for. The controller manager and the
// scheduler show theirs to nobody but the API server, so it checks that all programs are younger than the files.
func (a aging) usesNew(name string, since time.Time) {
	a.t.Helper()
	for port, authority := range map[string]string{a.apiPort: "ca", "2379": "etcd/ca", "2380": "etcd/ca"} {
		trusted := x509.NewCertPool()
		trusted.AddCert(a.pair(name, authority).Leaf)
		connection, err := tls.Dial("tcp", net.JoinHostPort(nodeAddress(name), port), &tls.Config{RootCAs: trusted,
			Certificates: []tls.Certificate{a.pair(name, "etcd/peer")}, MinVersion: tls.VersionTLS12})
		must(a.t, err)
		shown := connection.ConnectionState().PeerCertificates[0]
		connection.Close()
		made := shown.NotAfter.Add(-4800 * time.Hour)
		if _, elliptic := shown.PublicKey.(*ecdsa.PublicKey); !elliptic || made.Before(since.Add(-time.Second)) || made.After(time.Now()) {
			a.t.Errorf("port %s of %s shows a certificate with %v that ends on %v", port, name, shown.PublicKeyAlgorithm, shown.NotAfter)
		}
	}
	a.shell(name, "written=$(stat -c %Y /etc/kubernetes/scheduler.conf)\nstarts=$("+startTimes+")\n"+
		`echo "$written: $starts"; for start in $starts; do ((start >= written - 1)); done`)
}
