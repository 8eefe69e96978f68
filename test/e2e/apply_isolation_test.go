//go:build e2e

package e2e

import (
	"net"
	"net/http"
	"os"
	"sync"
	"testing"
	"time"
)

const isolationSpec = `apiVersion: muster/v1
kind: Cluster
metadata: {name: apart}
spec:
  platform: libvirt
  controlPlane: {taints: []}
  users: [{name: admin, sudo: "ALL=(ALL) NOPASSWD:ALL", sshAuthorizedKeys: [` + placeholder + `]}]
  nodes: [{name: cp1, role: control-plane, address: 10.0.2.15}]
`

// A pod of gen up reaches a server on the host's network. No request of it arrives once the spec has a private manifest, or after
// gen up -restore, while the machine's own still do. -real-network lets it through again. The guest is a container.
func TestApply_LocalIsolation(t *testing.T) {
	l := newLaptop(t, isolationSpec, "")
	run(t, "git", "init", "-q", l.dir) // in the ignored directory of this repository, every file would be private
	server := newWitness(t)
	const get = "busybox timeout 5 busybox wget -q -O- "
	podReaches := func(path string, want bool) {
		t.Helper()
		l.wait(patience, "the pod runs commands and resolves names", func() string {
			out, err := l.bash("kubectl exec deployment/web -- " + get + "http://web.default.svc.cluster.local/").CombinedOutput()
			return unless(err == nil, string(out))
		})
		out, err := l.bash("kubectl exec deployment/web -- " + get + server.url + path).CombinedOutput()
		if _, arrived := server.paths.Load(path); arrived != want || (err == nil) != want {
			t.Errorf("%s should arrive: %t; it has: %t (%v: %s)", path, want, arrived, err, out)
		}
		l.root("cp1", "curl -fsS --noproxy '*' --max-time 20 "+server.url+"/machine")
	}

	begin := time.Now()
	l.lacks(l.genUp(), "-real-network")
	l.describeSince(begin, l.shell(0, "kubectl get node cp1 -o jsonpath='"+runtimeVersionField+"'"))
	l.shell(0, "kubectl create deployment web --image=nginx:1.28-alpine && kubectl expose deployment web --port=80")
	podReaches("/plain", true)
	l.shell(0, "gen backup -local plain.age")

	public := l.saveSpec()
	private := t.TempDir() + "/token.yaml"
	must(t, os.WriteFile(private, []byte("{apiVersion: v1, kind: Secret, metadata: {name: token}, stringData: {a: b}}\n"), 0o600))
	must(t, os.Symlink(private, l.dir+"/token.yaml"))
	l.change("manifests: [./corefile.yaml, ./token.yaml]", "manifests")
	l.says(l.shell(3, "gen apply -local -yes"), "token.yaml is private")
	l.says(l.genUp(), "has private add-on values")
	podReaches("/private", false)

	public()
	l.shell(0, "gen down -delete")
	(&tour{laptop: l}).wipeDeleted()
	l.says(l.shell(0, "gen up -restore plain.age"), "has the backup's Secrets")
	podReaches("/restored", false)
	l.shell(0, "gen up -real-network")
	podReaches("/allowed", true)
	l.shell(0, "gen down -delete")
}

// witness is a web server on the host's network, which notes the paths of its requests.
type witness struct {
	url   string
	paths sync.Map
}

func newWitness(t testing.TB) *witness {
	t.Helper()
	listener, err := net.Listen("tcp", gateway+":0")
	must(t, err)
	w := &witness{url: "http://" + listener.Addr().String()}
	server := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { w.paths.Store(r.URL.Path, true) })}
	go server.Serve(listener)
	t.Cleanup(func() { must(t, server.Close()) })
	return w
}
