package journal_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"muster/internal/operate/journal"
	"muster/internal/operate/kubeapi"
	"muster/test/support/fake"
)

// now is so early in the year that the journals begin in the year before.
var now = time.Date(2027, 1, 1, 0, 30, 0, 0, time.UTC)

func line(boot int, ago time.Duration, service, message string) fake.JournalLine {
	return fake.JournalLine{Boot: boot, Time: now.Add(-ago), Service: service, Message: message}
}

func newAPI(t *testing.T, lines ...fake.JournalLine) *fake.LogAPI {
	api := fake.NewLogAPI(fake.New(t, fake.SpecWith(t)))
	api.Journal = lines
	return api
}

// read returns the messages of w1.
func read(t *testing.T, api *fake.LogAPI, r journal.Request) (messages []string, err error) {
	t.Helper()
	client, err := api.Connect(t.Context())
	fake.Must(t, err)
	r.Now = now
	entries, err := journal.Read(t.Context(), client, api.Machines["w1"].Node, r)
	for _, e := range entries {
		_, message, _ := strings.Cut(e.Text, "]: ")
		messages = append(messages, strings.Join(strings.Fields(message), " "))
	}
	return messages, err
}

func TestReadSelectsAndMerges(t *testing.T) {
	api := newAPI(t,
		line(-2, 72*time.Hour, "muster-prepare", "prepared"),
		line(-2, 71*time.Hour, "kubelet", "k1"),
		line(-1, 48*time.Hour, "ssh", "login"),
		line(0, 2*time.Hour, "containerd", "c1"),
		line(0, time.Hour, "muster-nics", "m1\nsecond line"),
		line(0, 20*time.Minute, "containerd", "crash"),
		line(0, 3*time.Minute, "kubelet", "k2"),
		line(0, 2*time.Minute, "kubelet", "k3"),
		line(0, time.Minute, "kubelet", "k4"))
	for _, c := range []struct {
		request journal.Request
		want    string
	}{
		{journal.Request{Lines: 100}, "prepared,k1,c1,m1 second line,crash,k2,k3,k4"},
		{journal.Request{Lines: 1}, "m1 second line,crash,k4"},
		{journal.Request{Lines: 100, Since: now.Add(-90 * time.Minute)}, "m1 second line,crash,k2,k3,k4"},
		{journal.Request{Unit: "kubelet", Lines: 2, Since: now.Add(-100 * time.Hour)}, "k3,k4"},
		{journal.Request{Unit: "kubelet", Lines: 4}, "k1,k2,k3,k4"},
		{journal.Request{Unit: "ssh", Lines: 5}, "login"},
		{journal.Request{Unit: "unknown", Lines: 5}, ""},
	} {
		if got, err := read(t, api, c.request); err != nil || strings.Join(got, ",") != c.want {
			t.Errorf("%+v: %q, %v; want %s", c.request, got, err, c.want)
		}
	}
}

func TestSinceReadsLittleMoreThanItNeeds(t *testing.T) {
	api := newAPI(t)
	for i := 50000; i > 0; i-- {
		api.Journal = append(api.Journal, line(0, time.Duration(i)*time.Second, "kubelet", fmt.Sprint(i)))
	}
	got, err := read(t, api, journal.Request{Lines: journal.MaxLines, Since: now.Add(-time.Hour)})
	if err != nil || len(got) != 3600 || got[0] != "3600" || api.LogBytes.Load() > 600<<10 {
		t.Errorf("%d lines from %d bytes: %v", len(got), api.LogBytes.Load(), err)
	}
}

func TestControlCharactersAreEscaped(t *testing.T) {
	got, err := read(t, newAPI(t, line(0, time.Minute, "kubelet", "a\x1b[2J\rb\u009b\u202e\x9b")), journal.Request{Lines: 1})
	if want := []string{`a\u001b[2J\u000db\u009b\u202e` + "\ufffd"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v", got, err)
	}
}

func TestKubeletWithoutJournal(t *testing.T) {
	for _, c := range []struct {
		kubelet, version string
		want             error
	}{
		{"disabled", "v1.33.4", journal.ErrDisabled},
		{"without handler", "v1.33.4", journal.ErrDisabled},
		{"disabled", "v1.29.15", journal.ErrTooOld},
		{"refusing", "v1.33.4", journal.ErrNoAnswer},
		{"off", "v1.33.4", journal.ErrSilent},
		{"", "v1.28.15", nil}, // the spec has enabled the alpha feature
	} {
		api := newAPI(t, line(0, time.Minute, "kubelet", "k1"))
		api.Kubelets["w1"] = c.kubelet
		api.Machines["w1"].Node.Status.NodeInfo.KubeletVersion = c.version
		if c.kubelet == "off" {
			api.Machines["w1"].SwitchOff()
		}
		if _, err := read(t, api, journal.Request{Lines: 1}); !errors.Is(err, c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestManualCommand(t *testing.T) {
	got := journal.Request{Unit: "crio", Lines: 5, Since: now}.ManualCommand()
	if want := "sudo journalctl -u crio --since '2027-01-01 00:30:00 UTC' -n 5"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestParseUnit(t *testing.T) {
	for unit, want := range map[string]string{"kubelet": "kubelet", "getty@tty1.service": "getty@tty1", "muster-backup.timer": "",
		"../syslog": "", "muster-*": "", "": "", "a b": ""} {
		if got, err := journal.ParseUnit(unit); got != want || (err == nil) != (want != "") {
			t.Errorf("%q: %q, %v", unit, got, err)
		}
	}
}

func TestParseSince(t *testing.T) {
	for text, want := range map[string]string{
		"10m": "01-01 00:20:00", "-1h": "12-31 23:30:00", "1h30min": "12-31 23:00:00", "2 days ago": "12-30 00:30:00",
		"today": "01-01 00:00:00", "yesterday": "12-31 00:00:00", "00:10": "01-01 00:10:00", "00:10:05": "01-01 00:10:05",
		"2026-12-24": "12-24 00:00:00", "2026-12-24 18:00": "12-24 18:00:00", "2026-12-24 18:00:01 UTC": "12-24 18:00:01",
		"2026-12-24T18:00:00+01:00": "12-24 17:00:00",
		"":                          "", "10": "", "1.5h": "", "3 moons ago": "", "soon": "",
	} {
		got, err := journal.ParseSince(text, now)
		if (err == nil) != (want != "") || (err == nil && got.UTC().Format("01-02 15:04:05") != want) {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
}

// BenchmarkScale makes the requests of gen logs, each of which takes 100 ms at the kubelet.
func BenchmarkScale(b *testing.B) {
	for _, machines := range []int{3, 500} {
		b.Run(fmt.Sprint(machines), func(b *testing.B) {
			api := fake.NewLogAPI(fake.New(b, fake.SpecWith(b, fake.WithWorkers(machines-1))))
			api.Latency = 100 * time.Millisecond
			for i := range 1500 {
				api.Journal = append(api.Journal, line(0, time.Minute, []string{"kubelet", "containerd", "muster-prepare"}[i%3], "text"))
			}
			client, err := api.Connect(b.Context())
			fake.Must(b, err)
			for b.Loop() {
				nodes, err := kubeapi.List[kubeapi.Node](b.Context(), client, "/api/v1/nodes?resourceVersion=0")
				fake.Must(b, err)
				node, err := journal.FindNode(nodes, nil, "w001")
				fake.Must(b, err)
				_, err = journal.Read(b.Context(), client, node, journal.Request{Lines: 100, Now: now})
				fake.Must(b, err)
			}
			api.ReportReads(b)
		})
	}
}
