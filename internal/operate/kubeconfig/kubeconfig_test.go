package kubeconfig

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"
	"gopkg.in/yaml.v3"

	"muster/internal/secrets/credential"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// entry has texts in place of certificates and of a key.
func entry(name, ca, key string) Entry {
	return Entry{Name: name, Server: Server{Address: "10.0.0.1:6443"}, CA: []byte(ca),
		Credential: credential.KeyPair{Certificate: []byte("crt"), Key: credential.NewSecret([]byte(key))}}
}

const others = `# my clusters
apiVersion: v1
kind: Config
current-context: work
preferences: {colors: true}
clusters:
  - name: work # since May
    cluster: {server: "https://work.example.com", extensions: [{name: x, extension: {n: 0755}}]}
users:
  - name: me
    user: {exec: {command: login, args: ["yes", "1.10"]}}
contexts:
  - name: work
    context: {cluster: work, user: me, namespace: täglich}
`

const merged = `# my clusters
apiVersion: v1
kind: Config
current-context: work
preferences: {colors: true}
clusters:
  - name: work # since May
    cluster: {server: "https://work.example.com", extensions: [{name: x, extension: {n: 0755}}]}
  - cluster:
      certificate-authority-data: Y2E=
      server: https://10.0.0.1:6443
    name: alice@k8s
users:
  - name: me
    user: {exec: {command: login, args: ["yes", "1.10"]}}
  - name: alice@k8s
    user:
      client-certificate-data: Y3J0
      client-key-data: a2V5
contexts:
  - name: work
    context: {cluster: work, user: me, namespace: täglich}
  - context:
      cluster: alice@k8s
      user: alice@k8s
    name: alice@k8s
`

func fileWith(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "config")
	must(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

func TestMergeLeavesOthers(t *testing.T) {
	wide := []byte("\xff\xfe")
	for _, unit := range utf16.Encode([]rune(others)) {
		wide = binary.LittleEndian.AppendUint16(wide, unit)
	}
	for what, text := range map[string]string{"clean": others, "CRLF": strings.ReplaceAll(others, "\n", "\r\n"), "BOM": "\ufeff" + others,
		"UTF-16": string(wide), "no last line end": strings.TrimSpace(others)} {
		path := fileWith(t, text)
		for _, key := range []string{"old", "key"} {
			if saved, err := Save(path, entry("alice@k8s", "ca", key), true); err != nil || saved != (SaveResult{Context: "alice@k8s"}) {
				t.Fatalf("%s: %+v, %v", what, saved, err)
			}
		}
		if diff := cmp.Diff(merged, read(t, path)); diff != "" {
			t.Errorf("%s:\n%s", what, diff)
		}
		if info, _ := os.Stat(path); info.Mode().Perm() != 0o600 {
			t.Errorf("%s: the mode is %v", what, info.Mode())
		}
	}
}

func TestFilesWithoutClusters(t *testing.T) {
	for _, text := range []string{"", "\n", "# later\n", "---\n", `{"apiVersion": "v1", "kind": "Config", "clusters": []}`,
		"apiVersion: v1\nclusters: null\ncontexts: null\ncurrent-context: \"\"\nkind: Config\nusers: null\n"} {
		for _, merge := range []bool{false, true} {
			path := fileWith(t, text)
			saved, err := Save(path, entry("1.5", "ca", "key"), merge)
			var got struct {
				Kind                      string
				Current                   any `yaml:"current-context"`
				Clusters, Users, Contexts []any
			}
			must(t, errors.Join(err, yaml.Unmarshal([]byte(read(t, path)), &got)))
			if !saved.Current || got.Kind != "Config" || got.Current != "1.5" || len(got.Clusters)*len(got.Users)*len(got.Contexts) != 1 {
				t.Errorf("%q becomes\n%s", text, read(t, path))
			}
		}
	}
}

// Two clusters may have one name. A file of its own follows a cluster that was made anew, and keeps its namespace.
func TestSameNameOtherCluster(t *testing.T) {
	path := fileWith(t, merged)
	for range 2 {
		if saved, err := Save(path, entry("alice@k8s", "other", "new"), true); err != nil || saved.Context != "alice@k8s-2" {
			t.Errorf("%+v, %v", saved, err)
		}
	}
	if text := read(t, path); !strings.Contains(text, "a2V5") || strings.Count(text, "client-key-data") != 2 {
		t.Errorf("the file is\n%s", text)
	}
	path = fileWith(t, "")
	_, err := Save(path, entry("alice@k8s", "ca", "key"), false)
	must(t, err)
	must(t, os.WriteFile(path, []byte(strings.Replace(read(t, path), "- context:\n", "- context:\n      namespace: mine\n", 1)), 0o600))
	saved, err := Save(path, entry("alice@k8s", "other", "new"), false)
	if text := read(t, path); err != nil || saved.Context != "alice@k8s" || strings.Contains(text, "a2V5") || !strings.Contains(text,
		"mine") {
		t.Errorf("%+v, %v:\n%s", saved, err, text)
	}
	if saved.Former == "" || !strings.Contains(read(t, saved.Former), "a2V5") {
		t.Errorf("the other cluster's file is not kept: %+v", saved)
	}
	if saved, err := Save(path, entry("alice@k8s", "other", "newer"), false); err != nil || saved.Former != "" {
		t.Errorf("a renewal: %+v, %v", saved, err)
	}
}

func TestRenewalKeepsWhatPeopleAdded(t *testing.T) {
	for _, merge := range []bool{false, true} {
		path, first := fileWith(t, ""), entry("alice@k8s", "ca", "old")
		first.Server = Server{Address: "10.0.0.2:6443", Name: "kubernetes"}
		_, err := Save(path, first, merge)
		must(t, err)
		must(t, os.WriteFile(path, []byte(strings.NewReplacer(
			"      server:", "      proxy-url: socks5://127.0.0.1:1080 # from home\n      server:",
			"      client-key-data: b2xk", "      as: read-only\n      client-key: old.key",
			"Y3J0", "Y3J0 # monthly").Replace(read(t, path))), 0o600))
		_, err = Save(path, entry("alice@k8s", "ca", "key"), merge)
		must(t, err)
		for text, want := range map[string]bool{"proxy-url": true, "# from home": true, "as: read-only": true, "# monthly": true,
			"a2V5": true, "10.0.0.1": true, "tls-server-name": false, "old.key": false} {
			if strings.Contains(read(t, path), text) != want {
				t.Errorf("%q should be there: %v, in\n%s", text, want, read(t, path))
			}
		}
	}
}

func TestAnchors(t *testing.T) {
	const clusters = `kind: Config
clusters:
  - {name: work, cluster: &work {server: "https://work", certificate-authority-data: Y2E=}}
  - {name: alice@k8s, cluster: *work}
`
	path := fileWith(t, clusters+`users:
  - {name: alice@k8s, user: &mine {client-certificate-data: Y3J0, client-key-data: &key b2xk}}
  - {name: careful, user: {<<: *mine, as: read-only}}
  - {name: third, user: {client-key-data: *key}}
`)
	for range 2 {
		saved, err := Save(path, entry("alice@k8s", "ca", "key"), true)
		must(t, err)
		var got struct {
			Clusters []struct{ Cluster map[string]string }
			Users    []struct{ User map[string]string }
		}
		must(t, yaml.Unmarshal([]byte(read(t, path)), &got))
		if saved.Context != "alice@k8s" || got.Clusters[0].Cluster["server"] != "https://work" ||
			got.Clusters[1].Cluster["server"] != "https://10.0.0.1:6443" || got.Users[1].User["client-key-data"] != "a2V5" ||
			got.Users[1].User["as"] != "read-only" || strings.Contains(read(t, path), "!!") {
			t.Errorf("%+v:\n%s", saved, read(t, path))
		}
	}
	text := clusters + "users: [{name: alice@k8s, user: {client-key: &key a.key}}, {name: b, user: {client-key: *key}}]\n"
	path = fileWith(t, text)
	if _, err := Save(path, entry("alice@k8s", "ca", "key"), true); err == nil || read(t, path) != text {
		t.Errorf("an anchor that is in use is removed: %v\n%s", err, read(t, path))
	}
}

// staging returns a file of another cluster.
func staging(t *testing.T, name string) string {
	return fileWith(t, strings.ReplaceAll(`current-context: NAME
clusters: [{name: NAME, cluster: {server: "https://127.0.0.3:6443"}}]
users: [{name: NAME, user: {token: made-for-a-test}}]
contexts: [{name: NAME, context: {cluster: NAME, user: NAME}}]
`, "NAME", name))
}

func setList(t *testing.T, files ...string) {
	t.Setenv("KUBECONFIG", strings.Join(files, string(os.PathListSeparator)))
}

func TestListKeepsItsMeaning(t *testing.T) {
	for other, want := range map[string]string{"staging": "alice@k8s", "alice@k8s": "alice@k8s-2"} {
		for _, merge := range []bool{false, true} {
			folder, link := t.TempDir(), filepath.Join(t.TempDir(), "link")
			must(t, os.Symlink(folder, link))
			path := filepath.Join(folder, "config")
			setList(t, filepath.Join(link, "config"), "", os.DevNull, path+".missing", fileWith(t, ""), staging(t, other))
			for range 2 {
				saved, err := Save(path, entry("alice@k8s", "ca", "key"), merge)
				if err != nil || saved != (SaveResult{Context: want}) || strings.Contains(read(t, path), "current-context") {
					t.Errorf("next to %s: %+v, %v:\n%s", other, saved, err, read(t, path))
				}
			}
		}
	}
	path := fileWith(t, "")
	setList(t, path, fileWith(t, "users: [{token: hidden\n"))
	if err := CheckCanSave(path, "alice@k8s", true); err == nil || strings.Contains(err.Error(), "hidden") {
		t.Errorf("with a file that cannot be read: %v", err)
	}
	setList(t, staging(t, "alice@k8s"))
	saved, err := Save(path, entry("alice@k8s", "ca", "key"), true)
	if err != nil || saved != (SaveResult{Context: "alice@k8s", Current: true}) {
		t.Errorf("outside the list: %+v, %v", saved, err)
	}
}

func TestNoCurrentContextIsAChoice(t *testing.T) {
	path := fileWith(t, strings.Replace(others, "current-context: work\n", "", 1))
	if saved, err := Save(path, entry("alice@k8s", "ca", "key"), true); err != nil || saved.Current {
		t.Errorf("%+v, %v", saved, err)
	}
}

func TestNothingIsLost(t *testing.T) {
	for _, c := range []struct {
		text  string
		merge bool
		want  string
	}{
		{others, false, "would be lost"},
		{"apiVersion: muster/v1\nkind: Cluster\n", true, "not a kubeconfig"},
		{"my notes\n", false, "not a kubeconfig"},
		{"kind: Config\nclusters: 7\n", true, "not a kubeconfig"},
		{"users: [{token: hidden\n", true, "not YAML"},
		{others + "---\n" + others, true, "several YAML documents"},
	} {
		path := fileWith(t, c.text)
		_, err := Save(path, entry("alice@k8s", "ca", "key"), c.merge)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hidden") || read(t, path) != c.text {
			t.Errorf("%q: %v", c.text, err)
		}
	}
}

func TestLinkStays(t *testing.T) {
	target, link := fileWith(t, others), filepath.Join(t.TempDir(), "config")
	must(t, os.Symlink(target, link))
	_, err := Save(link, entry("alice@k8s", "ca", "key"), true)
	must(t, err)
	if _, err := os.Readlink(link); err != nil || read(t, target) != merged {
		t.Errorf("%v:\n%s", err, read(t, target))
	}
}

func TestLock(t *testing.T) {
	path := fileWith(t, others)
	defer func(was time.Duration) { lockTimeout = was }(lockTimeout)
	lockTimeout = time.Minute
	var writers sync.WaitGroup
	for i := range 8 {
		writers.Go(func() {
			if _, err := Save(path, entry(fmt.Sprint("user", i), "ca", "key"), true); err != nil {
				t.Error(err)
			}
		})
	}
	writers.Wait()
	if n := strings.Count(read(t, path), "client-key-data"); n != 8 {
		t.Errorf("%d of 8 users are in the file", n)
	}
	lockTimeout = 0
	must(t, os.WriteFile(path+".lock", nil, 0o600))
	if _, err := Save(path, entry("late", "ca", "key"), true); err == nil || !strings.Contains(err.Error(), "config.lock") {
		t.Errorf("with a lock that is left over: %v", err)
	}
}

// Whatever a file has, it is refused, or it has the entry afterwards.
func FuzzMerge(f *testing.F) {
	f.Add(others)
	f.Add(merged)
	f.Fuzz(func(t *testing.T, text string) {
		d, err := parseConfigTree([]byte(text))
		if err != nil {
			return
		}
		out, saved, err := targetFile{configTree: d}.encodeWithEntry(entry("alice@k8s", "ca", "key"))
		if err != nil {
			return
		}
		if d, err = parseConfigTree(out); err != nil || stringAt(d.findEntry("user", saved.Context), "user", "client-key-data") != "a2V5" {
			t.Errorf("%v:\n%s", err, out)
		}
	})
}
