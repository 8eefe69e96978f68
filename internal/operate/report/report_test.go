package report

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"muster/internal/generate/redact"
	"muster/internal/operate/journal"
	"muster/internal/operate/kubeapi"
	"muster/test/support/fake"
)

type object = kubeapi.Object

var now = time.Date(2027, 1, 8, 12, 0, 0, 0, time.UTC)

func newRequest(t testing.TB, patches ...string) (*fake.LogAPI, Request) {
	api := fake.NewLogAPI(fake.New(t, fake.SpecWith(t, patches...)))
	api.Journal = []fake.JournalLine{{Time: now, Service: "containerd", Message: "failed to load the config"}}
	return api, Request{Name: "r", Title: "title", Journal: journal.Request{Lines: 500, Now: now}, Connect: api.Connect,
		Status: func(context.Context) string { return "the status\n" }, Progress: func(int, int) {}}
}

// collect returns a report, and its files by name.
func collect(t *testing.T, r Request) (Report, map[string]string) {
	t.Helper()
	report, err := Collect(t.Context(), r)
	fake.Must(t, err)
	unzipped, err := gzip.NewReader(bytes.NewReader(report.Archive))
	fake.Must(t, err)
	files := map[string]string{}
	for reader := tar.NewReader(unzipped); ; {
		header, err := reader.Next()
		if errors.Is(err, io.EOF) {
			return report, files
		}
		fake.Must(t, err)
		if header.Mode != 0o600 {
			t.Errorf("%s has the mode %o", header.Name, header.Mode)
		}
		text, err := io.ReadAll(reader)
		fake.Must(t, err)
		files[strings.TrimPrefix(header.Name, "r/")] = string(text)
	}
}

func wantFiles(t *testing.T, files map[string]string, want string) {
	t.Helper()
	if got := strings.Join(slices.Sorted(maps.Keys(files)), " "); got != want {
		t.Errorf("the archive has %s, want %s", got, want)
	}
}

func TestReportListsWhatItLacks(t *testing.T) {
	api, r := newRequest(t)
	api.Kubelets = map[string]string{"w1": "off", "cp2": "disabled"}
	api.Machines["w1"].SwitchOff()
	api.Lists["/api/v1/events"] = []object{
		{"reason": "Later", "message": "a\x1b[2J", "eventTime": nil, "series": object{"count": 3, "lastObservedTime": now}},
		{"reason": "Earlier", "lastTimestamp": now.Add(-time.Hour), "involvedObject": object{"kind": "Node", "name": "w1"}}}
	r.SpecNodes = []string{"cp1", "w2"}
	done := 0
	r.Progress = func(machines, _ int) { done = machines }
	begin := time.Now()
	report, files := collect(t, r)
	if took := time.Since(begin); took > 4*time.Second || done != 3 || len(report.Gaps) != 3 {
		t.Errorf("%d machines took %s, with the gaps %v", done, took, report.Gaps)
	}
	wantFiles(t, files, "conditions.txt events.txt journals/cp1.log status.txt summary.txt versions.txt")
	fake.Says(t, files["summary.txt"], "cp2: .*disabled\nw1: its kubelet is silent\nw2: it is not in the cluster\n")
	fake.Says(t, files["events.txt"], `Earlier Node w1 .*\n.*Later .*\(x3\) a\\u001b`)
	fake.Says(t, files["conditions.txt"], "w1 +Ready +Unknown")
	fake.Says(t, files["versions.txt"], "cp1 +v1.33.4")
	fake.Says(t, files["journals/cp1.log"], "failed to load the config")
}

func TestReportOfNamedMachines(t *testing.T) {
	_, r := newRequest(t)
	r.Machines = []string{"w1", "w1"}
	_, files := collect(t, r)
	wantFiles(t, files, "conditions.txt events.txt journals/w1.log status.txt summary.txt versions.txt")
	r.Machines = []string{"../w1"}
	if _, err := Collect(t.Context(), r); err == nil {
		t.Error("an unknown machine is accepted")
	}
}

func TestReportWithoutTheAPI(t *testing.T) {
	_, r := newRequest(t)
	r.Connect = func(context.Context) (*kubeapi.Client, error) {
		return nil, errors.New("no API at https://u:planted@proxy")
	}
	report, files := collect(t, r)
	wantFiles(t, files, "status.txt summary.txt")
	fake.Says(t, files["summary.txt"]+fmt.Sprint(report.Gaps), "journals: no API at https://REDACTED@proxy\n.*https://REDACTED@")
}

func TestNoJournalsUnlessTheSecretsAreKnown(t *testing.T) {
	api, r := newRequest(t)
	api.Lists["/api/v1/secrets"] = nil
	_, files := collect(t, r)
	wantFiles(t, files, "conditions.txt status.txt summary.txt versions.txt")
	fake.Says(t, files["summary.txt"], "events and journals: .*cannot decrypt")
}

func TestReportHasNoPlantedSecret(t *testing.T) {
	const digest = "4b3c2a1d4b3c2a1d4b3c2a1d4b3c2a1d4b3c2a1d4b3c2a1d4b3c2a1d4b3c2a1d"
	const specSecrets = `{registries: {registry.example.com: {username: u, password: {text: fromregistry}}},
  files: [{path: /etc/private, mode: "0600", contents: "from-private-file\n"},
    {path: /opt/tool, source: "https://files.example.com/tool?sig=from-url", sha256: ` + digest + `}],
  commands: {before: ["agent --token from-command"]}}`
	api, r := newRequest(t)
	result := fake.SpecWith(t, specSecrets)
	var err error
	r.Secrets, err = redact.SpecSecrets(result.Cluster, result.Input.ReadFile)
	fake.Must(t, err)
	_, key, err := ed25519.GenerateKey(rand.Reader)
	fake.Must(t, err)
	der, err := x509.MarshalPKCS8PrivateKey(key)
	fake.Must(t, err)
	keyLines := strings.Split(string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: append(der, "short line"...)})), "\n")
	hexKey := strings.Repeat("5f", 32)
	planted := []struct{ secret, form string }{
		{"abc123.0123456789abcdef", "joining with %s now"},
		{"eyJhbGciOiJSUzI1NiJ9.eyJzdWIiOiJ4In0.c2lnbmF0dXJl", "got %s back"},
		{"url-password", "GET https://user:%s@example.com/x"},
		{"url-signature", "GET https://example.com/x?X-Amz-Signature=%s&a=b"},
		{hexKey[:32], "GET http://10.0.0.9:8080/%s/user-data"},
		{"named-password", `msg="login with password=\"%s\" failed"`},
		{"json-password", `{"user":"u","password":"%s"}`},
		{"opaque-bearer-0123456789", "header Bearer %s"},
		{"env value", "container &Container{Env:[]EnvVar{EnvVar{Name:DSN,Value:%s,ValueFrom:nil,},},} start failed"},
		{hexKey, "kubeadm join --certificate-key %s"},
		{hexKey, "[upload-certs] Using certificate key:\n%s"},
		{"AGE-SECRET-KEY-1QQPLANTED", "key %s"},
		{keyLines[1], keyLines[0] + "\n%s\n" + keyLines[2] + "\n" + keyLines[3]},
		{keyLines[2], keyLines[1] + "\n%s\n" + keyLines[3]},
		{keyLines[2], `data="` + keyLines[0] + `\n` + keyLines[1] + `\n%s\n` + keyLines[3] + `"`},
		{"value-of-a-Secret", "echo %s"},
		{base64.StdEncoding.EncodeToString([]byte("value-of-a-Secret"))[:20], "echo %sZXQ="},
		{"second line of a Secret", "echo %s"},
		{"letmein", "echo %s"},
		{"fromregistry", "echo %s"}, {"from-url", "echo %s"}, {"from-private-file", "echo %s"}, {"from-command", "echo %s"},
	}
	const harmless = `"Failed to sync" pod="kube-system/postgres-0" volume="kube-api-access-x1" ` +
		`id="containerd://` + digest + `" ip=10.0.0.3 /runtime.v1.RuntimeService/Status`
	api.Lists["/api/v1/secrets"] = []object{{"metadata": object{"namespace": "kube-system"}, "data": map[string][]byte{
		"dsn": []byte("value-of-a-Secret"), "file": []byte("first\nsecond line of a Secret\n"), "password": []byte("letmein"),
		"username": []byte("postgres"), "namespace": []byte("kube-system")}}}
	messages := []string{harmless}
	for _, p := range planted {
		messages = append(messages, fmt.Sprintf(p.form, p.secret))
	}
	w1 := &api.Machines["w1"].Node
	for _, message := range messages {
		for line := range strings.SplitSeq(message, "\n") { // journald makes an entry of each line of standard output
			api.Journal = append(api.Journal, fake.JournalLine{Time: now, Service: "kubelet", Message: line})
		}
		api.Journal = append(api.Journal, fake.JournalLine{Time: now, Service: "containerd", Message: message})
		api.Lists["/api/v1/events"] = append(api.Lists["/api/v1/events"], object{"message": message})
		w1.Status.Conditions = append(w1.Status.Conditions, kubeapi.Condition{Type: "Other", Message: message})
	}
	w1.Metadata.Annotations = map[string]string{"note": strings.Join(messages, " ")}
	r.Status = func(context.Context) string { return strings.Join(messages, "\n") }
	_, files := collect(t, r)
	for name, text := range files {
		for _, p := range planted {
			if strings.Contains(text, p.secret) {
				t.Errorf("%s has %q, planted as %q", name, p.secret, p.form)
			}
		}
	}
	for _, name := range []string{"journals/w1.log", "events.txt", "conditions.txt", "status.txt"} {
		if !strings.Contains(files[name], harmless) || !strings.Contains(files[name], "joining with REDACTED now") {
			t.Errorf("%s has lost more than its secrets:\n%s", name, files[name])
		}
	}
}

// BenchmarkReport gives each machine 500 lines from each source, and each request to a kubelet 100 ms. One machine is
// off.
func BenchmarkReport(b *testing.B) {
	messages := []string{
		`E0108 12:00:00.000000 7 pod_workers.go:1301] "Error syncing pod, skipping" err="failed to start container" pod="shop/web-%d"`,
		`I0108 12:00:00.000000 7 reconciler_common.go:251] "VerifyControllerAttachedVolume started for volume \"kube-api-access-%d\""`,
		`time="2027-01-08T12:00:00Z" level=info msg="StartContainer for \"4b3c2a1d4b3c2a1d4b3c2a1d4b3c2a1d%d\" returns successfully"`,
		`E0108 12:00:00.000000 7 secret.go:189] Couldn't get secret shop/web-%d: object not registered`,
	}
	for _, machines := range []int{3, 500} {
		b.Run(fmt.Sprint(machines), func(b *testing.B) {
			api, r := newRequest(b, fake.WithWorkers(machines-1))
			api.Latency = 100 * time.Millisecond
			api.Kubelets["w001"] = "off"
			api.Machines["w001"].SwitchOff()
			for i := range 1500 {
				api.Journal = append(api.Journal, fake.JournalLine{Time: now, Message: fmt.Sprintf(messages[i%len(messages)], i),
					Service: []string{"kubelet", "containerd", "muster-prepare"}[i%3]})
			}
			for b.Loop() {
				report, err := Collect(b.Context(), r)
				if err != nil || len(report.Gaps) != 1 {
					b.Fatal(report.Gaps, err)
				}
			}
		})
	}
}
