package main

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"

	"muster/internal/base/hint"
)

// TestSourceLinesHideSecrets: lines of a spec are shown without their secrets. The test uses /dev/null, because every character device
// counts as a terminal here.
func TestSourceLinesHideSecrets(t *testing.T) {
	t.Parallel()
	terminal, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
	shown := newPrinter(terminal, terminal).problemStyle(map[string][]byte{"c.yaml": []byte("users: [{name: a, passwordHash: " +
		"hunter2}]\n")}).Source["c.yaml"]
	if bytes.Contains(shown, []byte("hunter2")) || !bytes.Contains(shown, []byte("name: a, passwordHash: *******}]")) {
		t.Errorf("shows %s", shown)
	}
}

// TestAdviceNamesTheSpec: commands that the rendezvous advises name the user's spec.
func TestAdviceNamesTheSpec(t *testing.T) {
	t.Parallel()
	o := servicesFor(clusterSelection{spec: "prod (new).yaml", specFlagSet: true, secrets: "prod.secrets"}, io.Discard).hints
	const advice = "w1 has joined; `gen reopen w1` opens it again"
	want := "w1 has joined; `" + executableName() + " reopen w1 -spec 'prod (new).yaml' -secrets prod.secrets` opens it again"
	if got := hint.Formatter(o.format).Relayed(advice); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestAskForProfile: gen asks again until it gets an existing name, or none.
func TestAskForProfile(t *testing.T) {
	t.Parallel()
	for typed, want := range map[string]string{"": "", "\n": "debian13-containerd2", "suse\n rocky9-containerd \n": "rocky9-containerd",
		"suse\n":              "",
		"rokcy9-containerd\n": "", "2\n": "centos7-docker", "0\n99\n": "", "Ubuntu2404\n": "ubuntu2404-containerd",
		"rocky9\n": "rocky9-containerd", "debian12\n": "", "debian12\ndebian12-d\n": "debian12-docker"} {
		var said strings.Builder
		o := initCommand{services: newServices(printingTo(&said, &said))}
		if got := o.askForProfile(bufio.NewScanner(strings.NewReader(typed))); got != want {
			t.Errorf("%q gives %q, want %q", typed, got, want)
		}
		if strings.Contains(said.String(), "did you mean rocky9-containerd?") != strings.Contains(typed, "rokcy") {
			t.Errorf("%q: gen says %q", typed, said.String())
		}
		if strings.Contains(said.String(), "no profile \"suse\"") != strings.Contains(typed, "suse") ||
			!strings.Contains(said.String(), "  2  centos7-docker * ") {
			t.Errorf("%q: gen says %q", typed, said.String())
		}
	}
}

func TestProfileMenu(t *testing.T) {
	t.Parallel()
	var said strings.Builder
	cmd := initCommand{services: newServices(printingTo(&said, &said))}
	cmd.askForProfile(bufio.NewScanner(strings.NewReader("")))
	for line := range strings.Lines(said.String()) {
		if len(line) > 80 {
			t.Errorf("%d columns: %s", len(line), line)
		}
	}
	for _, row := range []string{`debian13-containerd2 +Debian 13 +tested, recommended`,
		`el10-containerd +Enterprise Linux 10 +not tested`} {
		if !regexp.MustCompile(row+"\n").MatchString(said.String()) || strings.Count(said.String(), "recommended") != 1 {
			t.Errorf("the menu lacks %s, or recommends two profiles:\n%s", row, &said)
		}
	}
}
