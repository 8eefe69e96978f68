package golden

import (
	"crypto/rand"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/secrets"
)

const head = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-containerd
`

func of(t *testing.T, spec string, beside map[string]string, options generate.Options) Files {
	t.Helper()
	var problems problem.List
	result, err := generate.From(generate.Source{Name: "cluster.yaml", Text: []byte(head + spec),
		ReadFile: func(name string, _ int64) ([]byte, error) {
			if text, there := beside[name]; there {
				return []byte(text), nil
			}
			return nil, fs.ErrNotExist
		}}, options, &problems)
	if err != nil || problems.Failed() {
		t.Fatal(err, problems.Sorted())
	}
	files, err := FromResult(result)
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func usual() generate.Options { return GenerateOptions(generate.ForTests().Program) }

// changedLines returns the lines that a pull request would add and remove.
func changedLines(from, to Files) (lines []string) {
	all := maps.Clone(from.Texts)
	maps.Copy(all, to.Texts)
	for name := range all {
		for line := range strings.Lines(Change{name, from.Texts[name], to.Texts[name]}.Diff("golden")) {
			if strings.ContainsAny(line[:1], "+-") && !strings.Contains(line, " golden/") {
				lines = append(lines, line)
			}
		}
	}
	return lines
}

func TestAddingAWorkerChangesFewLines(t *testing.T) {
	const static = "  network: {prefixLength: 16, gateway: 10.0.0.1, nameservers: [10.0.0.1]}\n"
	for _, c := range []struct {
		name, settings  string
		planes, workers int
		// worker returns further keys of a worker.
		worker func(i int) string
		most   int
	}{
		{"the second", static, 1, 1, nil, 5},
		{"to fifty", static, 3, 50, nil, 5},
		{"beyond what /etc/hosts lists", static, 1, 101, nil, 3},
		{"behind a proxy", static + "  system: {proxy: {http: 'http://proxy.example.com:3128'}}\n", 3, 6, nil, 9},
		{"with a network boot", "  pxe: {baseURL: 'http://10.0.0.2'}\n", 1, 3, func(int) string { return ", disk: /dev/sda" }, 7},
		{"with Ignition", static + "  pxe: {baseURL: 'http://10.0.0.2'}\n", 1, 3,
			func(int) string { return ", disk: /dev/sda, profile: flatcar-containerd" }, 6},
		{"to two zones of one size", static, 1, 20, func(i int) string { return fmt.Sprintf(", labels: {zone: z%d}", i%2) }, 16},
		{"unlike all others", static, 1, 20, func(i int) string {
			if i > 0 {
				return ""
			}
			return ", kubernetes: {kubelet: {extraArgs: {max-pods: '20'}}}"
		}, 9},
	} {
		t.Run(c.name, func(t *testing.T) {
			spec := func(first int) string {
				text := "  kubernetes: {version: v1.35.11}\n" + c.settings + "  nodes:\n"
				for i := range c.planes {
					text += fmt.Sprintf("    - {name: cp%d, role: control-plane, address: 10.0.1.%d, interface: eth0}\n", i, i+1)
				}
				for i := first; i <= c.workers; i++ { // the new one is the first of its kind in the spec, and by name
					more := ""
					if c.worker != nil {
						more = c.worker(i)
					}
					text += fmt.Sprintf("    - {name: w%d, role: worker, address: 10.0.2.%d, mac: '52:54:00:00:00:%02x'%s}\n",
						i, i+1, i, more)
				}
				if strings.Contains(c.settings, static) {
					return strings.ReplaceAll(text, "interface: eth0", "network: {interface: eth0}")
				}
				return strings.ReplaceAll(text, ", interface: eth0", "")
			}
			lines := changedLines(of(t, spec(1), nil, usual()), of(t, spec(0), nil, usual()))
			if len(lines) > c.most || !slices.ContainsFunc(lines, func(l string) bool { return strings.Contains(l, "name=w0 ") }) {
				t.Errorf("%d lines, want at most %d, and the new worker:\n%s", len(lines), c.most, strings.Join(lines, ""))
			}
		})
	}
}

// A reviewer sees from the names of the changed files which machines get a change.
func TestOnlyFilesOfAffectedMachinesChange(t *testing.T) {
	const machines = `  kubernetes: {version: v1.35.11}
  nodes:
    - {name: cp1, role: control-plane, address: 10.0.0.1}
    - {name: w1, role: worker, address: 10.0.0.2}
    - {name: w2, role: worker, address: 10.0.0.3}
    - {name: w3, role: worker, address: 10.0.0.4, profile: flatcar-containerd}
`
	const planes, workers, flatcar = "control-plane.debian12-containerd.txt", "worker.debian12-containerd.txt",
		"worker.flatcar-containerd.txt"
	before := of(t, machines, nil, usual())
	for setting, line := range map[string]string{
		`system: {sysctl: {vm.swappiness: "7"}}`:         "vm.swappiness",
		`files: [{path: /etc/site, contents: "site\n"}]`: "+    /etc/site\n",
		`system: {modules: [nvme_tcp]}`:                  "nvme_tcp",
	} {
		for scope, want := range map[string][]string{
			"  %s\n":                 {planes, workers, flatcar},
			"  controlPlane: {%s}\n": {planes},
			"  worker: {%s}\n":       {workers, flatcar},
		} {
			spec := fmt.Sprintf(scope, setting)
			var changed []string
			for _, c := range of(t, machines+spec, nil, usual()).changesFrom(before.Texts) {
				if c.Name == ScriptsFile {
					continue
				}
				changed = append(changed, c.Name)
				if !strings.Contains(c.Diff("golden"), line) {
					t.Errorf("%sis not shown in %s:\n%s", spec, c.Name, c.Diff("golden"))
				}
			}
			if !slices.Equal(changed, want) {
				t.Errorf("%schanges %v, want %v", spec, changed, want)
			}
		}
	}
}

// NO_PROXY lists all nodes. It does not become the only worker's own line when that of the control plane differs.
func TestOnlyWorkerKeepsItsListOfNodes(t *testing.T) {
	const spec = twoPlanes + "    - {name: w1, role: worker, address: 10.0.0.3}\n" +
		"  system: {proxy: {http: 'http://proxy.example.com:3128'}}\n"
	before := of(t, spec, nil, usual())
	changes := of(t, spec+"  controlPlane: {system: {proxy: {no: [a.example.com]}}}\n", nil, usual()).changesFrom(before.Texts)
	if len(changes) != 1 || changes[0].Name != "control-plane.debian12-containerd.txt" {
		t.Errorf("want a change of the control planes only, got %d", len(changes))
		for _, c := range changes {
			t.Log(c.Diff("golden"))
		}
	}
}

func TestRecordFilesComeBack(t *testing.T) {
	for _, list := range []string{"", "/etc/a", "/etc/a '/etc/b /c' '/etc/(d)  e' /etc/f"} {
		conf := "A=(b c)\nRECORD_FILES=(" + list + ")\nRECORD_FACTS=(x)\n"
		if got := joinRecordFiles(splitRecordFiles(conf)); got != conf {
			t.Errorf("%q became %q", conf, got)
		}
	}
}

// everything has each way for a secret into a spec. SECRET marks them; they are made up for this test.
const everything = `  kubernetes:
    version: v1.35.11
    audit: {level: Request}
    apiServer: {extraArgs: {encryption-provider-config: /etc/kubernetes/pki/keys.yaml}}
  pxe: {baseURL: "http://10.0.0.2"}
  check: {accept: [spec.system.proxy]}
  system: {proxy: {http: "http://meSECRET:pwSECRET@proxy.example.com:3128"}}
  registries:
    a.example.com: {username: puller, password: SECRET}
    b.example.com: {username: puller, password: {source: ./puller.txt}}
  users:
    - name: ops
      passwordHash: $6$SECRET$QF8VjRZLCkOcrGhg0vX5i1p3s1Vn8E7V2e3Vx2E5ItzB8T6v0r8Jx1N9c7QYb3m5cW0nO4kqS1p6lY2dF8aZb.
      groups: [adm]
  backup: {command: "RESTIC_PASSWORD='a SECRET' restic backup {}"}
  commands: {before: ["join --token SECRET --zone east"]}
  files:
    - {path: /etc/inline, mode: "0640", contents: SECRET}
    - {path: /etc/beside, mode: "0400", source: beside.key}
    - {path: /etc/fetched, mode: "0600", source: "https://example.com/f?X-Amz-Signature=SECRET", sha256: "DIGEST"}
    - {path: /etc/open, contents: "port: 80\npassword: a SECRET\n"}
  units: [{name: a.service, contents: "[Service]\nEnvironment=API_TOKEN=SECRET\nExecStart=/bin/true\n"}]
  manifests: [./objects.yaml]
  charts:
    - {name: grafana, chart: "https://example.com/g.tgz", sha256: "0f1e2d3c4b5a69788796a5b4c3d2e1f00f1e2d3c4b5a69788796a5b4c3d2e1f0",
       values: {adminPassword: SECRET, replicas: 2}}
  controlPlane: {files: [{path: /etc/kubernetes/pki/keys.yaml, mode: "0600", source: ./keys.yaml}]}
  nodes:
    - {name: cp, role: control-plane, address: 10.0.0.11, mac: "52:54:00:00:00:01", disk: /dev/sda}
    - {name: flat, role: control-plane, address: 10.0.0.12, mac: "52:54:00:00:00:02", disk: /dev/sda, profile: flatcar-containerd}
    - {name: crio, role: worker, profile: debian12-crio, labels: {node-role.kubernetes.io/db: ""}}
  pools: [{name: burst, role: worker, maxNodes: 7, joinUntil: "2040-01-01T00:00:00Z"}]
`

const objects = `{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {anything: SECRET}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: b}, data: {color: green}}
`

func withSecret(text, secret string) string {
	return strings.NewReplacer("SECRET", secret, "DIGEST", strings.Repeat(secret[:1], 64)).Replace(text)
}

// If the golden files are the same for other secrets, they have them in no form, and no digest of them.
func TestNothingDependsOnASecret(t *testing.T) {
	first := of(t, withSecret(everything, "aaaa"), map[string]string{"objects.yaml": withSecret(objects, "aaaa")}, usual())

	other := GenerateOptions(func(string) ([]byte, error) { return generate.ForTests().Program("another build") })
	other.Secrets = func() (*secrets.Bundle, error) { return secrets.New(rand.Reader, time.Now()) }
	// This secret is a word of the output too, which must stay.
	second := of(t, withSecret(everything, "cluster"), map[string]string{"objects.yaml": withSecret(objects, "cluster"),
		"puller.txt": "b", "beside.key": "b", "keys.yaml": "b"}, other)
	if diff := cmp.Diff(first, second); diff != "" {
		t.Errorf("other secrets and another build of the rendezvous give other golden files:\n%s", diff)
	}
	all := strings.Join(slices.Collect(maps.Values(first.Texts)), "")
	if found := regexp.MustCompile(`aaaa|PRIVATE KEY|[A-Za-z0-9+/]{130}|eyJ|H4sI|base64,`).FindString(all); found != "" {
		t.Errorf("the golden files have %s", found)
	}
}

func TestEveryChangeShows(t *testing.T) {
	spec, beside := withSecret(everything, "a"), withSecret(objects, "a")
	before := of(t, spec, map[string]string{"objects.yaml": beside}, usual())
	for _, c := range []struct{ old, with, shown string }{
		{"groups: [adm]", "groups: [sudo]", `"sudo"`},
		{"level: Request", "level: Metadata", "Metadata"},
		{"maxNodes: 7", "maxNodes: 8", `"maxNodes":8`},
		{"2040-01-01", "2041-01-01", "2041-01-01"},
		{"io/db", "io/cache", "io/cache"},
		{"replicas: 2", "replicas: 3", "replicas: 3"},
		{"green", "blue", "color: blue"},
		{"anything", "something", "something: REDACTED"},
		{"--zone east", "--zone west", "--token REDACTED --zone west"},
		{"proxy.example.com", "other.example.com", "REDACTED@other.example.com"},
		{"username: puller", "username: robot", "robot:REDACTED"},
		{`"0640"`, `"0600"`, "/etc/inline (0600)"},
		{`"0640"`, `"0640", owner: "root:adm"`, "/etc/inline (0640, root:adm)"},
		{`port: 80\n`, `port: 80\r\n`, "port: 80<<U+000D>>"},
		{`port: 80\n`, `port: 80 \n`, "port: 80 <<end>>"},
		{"disk: /dev/sda}", "disk: /dev/sdb}", "/dev/sdb"},
		{"disk: /dev/sda}", "diskSelector: {model: 'Samsung SSD*'}}", "diskSelector.model: Samsung SSD*"},
		{"disk: /dev/sda}", "diskSelector: {rotational: false}}", "diskSelector.rotational: false"},
		{"disk: /dev/sda,", "disk: /dev/sdc,", "/dev/sdc"},
		{"name: cp,", "name: cp, architecture: arm64,", "arm64"},
	} {
		files := map[string]string{"objects.yaml": strings.Replace(beside, c.old, c.with, 1)}
		after := of(t, strings.Replace(spec, c.old, c.with, 1), files, usual())
		if lines := strings.Join(changedLines(before, after), ""); !strings.Contains(lines, c.shown) {
			t.Errorf("%s in the place of %s does not show %s:\n%s", c.with, c.old, c.shown, lines)
		}
	}
	all := strings.Join(slices.Collect(maps.Values(before.Texts)), "")
	for _, want := range []string{"bootcmd:", "#cloud-boothook", `hashed_passwd: "REDACTED"`, "passwordHash: REDACTED",
		"scripts/lib.sh\n"} {
		if !strings.Contains(all, want) {
			t.Errorf("the golden files lack %s", want)
		}
	}
}

// Texts that differ stay different, and have nothing that git or an editor changes.
func TestEscape(t *testing.T) {
	seen := map[string]string{}
	for _, text := range []string{"", "\n", "\n\n", "a", "a\n", "a\n\n", "a \n", "a <<end>>\n", "a\t\n", "a\r\n", "a<<U+000D>>\n",
		"\ufeffa\n", "a<<no line feed>>\n", "a\n<<end>>\n", "<<name>>\n", "<<U+003C>><name>>\n", "\x1b[2J\n"} {
		escaped := escape(text)
		if other, taken := seen[escaped]; taken {
			t.Errorf("%q and %q are both %q", text, other, escaped)
		}
		seen[escaped] = text
		if regexp.MustCompile("[ \t]\n|\r|\x1b|\ufeff|\n\n$|^\n$|[^\n]$|<<name").MatchString(escaped) {
			t.Errorf("%q is %q", text, escaped)
		}
	}
}
