package version

import (
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
)

const commit = "0123456789abcdef0123456789abcdef01234567"

func TestParse(t *testing.T) {
	for _, c := range []struct{ rest, want string }{
		{"", "v0.0.0-20261221010203-0123456789ab"},
		{" v1.2.3", "v1.2.3"},
		{" v1.2.3 +dirty", "v1.2.3+dirty"},
		{" v1.2.3-5-g0123456", "v1.2.4-0.20261221010203-0123456789ab"},
		{" v1.3.0-rc.1", "v1.3.0-rc.1"},
		{" +dirty", "v0.0.0-20261221010203-0123456789ab+dirty"},
	} {
		r, ok := parseVersionLine(commit + " 2026-12-21T03:02:03+02:00" + c.rest)
		if want := (Release{Version: c.want, Commit: commit, Date: "2026-12-21T01:02:03Z"}); !ok || r != want {
			t.Errorf("%q: %v, want %v", c.rest, r, want)
		}
	}
	for _, line := range []string{"", gitArchiveLine, commit, "v1.2.3 of today"} {
		if r, ok := parseVersionLine(line); ok {
			t.Errorf("%q is read as %v", line, r)
		}
	}
}

// The placeholders of archived.txt are those that git knows: it fills in the same line as mk/version.sh prints.
func TestArchivedByGit(t *testing.T) {
	format, _ := strings.CutPrefix(strings.TrimSuffix(strings.TrimSpace(gitArchiveLine), "$"), "$Format:")
	clone := t.TempDir() // the source may be an archive
	script, err := filepath.Abs("../../../mk/version.sh")
	if err != nil {
		t.Fatal(err)
	}
	run := func(name string, args ...string) []byte {
		t.Helper()
		cmd := exec.Command(name, args...)
		cmd.Dir = clone
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s %q: %v", name, args, err)
		}
		return out
	}
	run("git", "init", "-q")
	run("git", "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-q", "--allow-empty", "-m", "first")
	stamp, filled := run(script), run("git", "log", "-1", "--format="+format)
	is, ok := parseVersionLine(string(filled))
	want, wantOK := parseVersionLine(strings.Replace(string(stamp), dirtySuffix, "", 1))
	if !ok || !wantOK || is != want {
		t.Errorf("git fills in %q, make stamps %q", filled, stamp)
	}
}

func TestOfBuild(t *testing.T) {
	info := &debug.BuildInfo{Main: debug.Module{Version: "v1.2.3"}, Settings: []debug.BuildSetting{
		{Key: "vcs.revision", Value: commit}, {Key: "vcs.time", Value: "2026-12-21T01:02:03Z"}}}
	if r := releaseFromBuildInfo(info); r != (Release{Version: "v1.2.3", Commit: commit, Date: "2026-12-21T01:02:03Z"}) {
		t.Errorf("%v", r)
	}
	if r := releaseFromBuildInfo(&debug.BuildInfo{Main: debug.Module{Version: "(devel)"}}); r != (Release{Version: unknownVersion}) {
		t.Errorf("%v", r)
	}
}

func TestOlderThan(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{"v1.2.3", "v1.10.0", true},
		{"v1.10.0", "v1.2.3", false},
		{"v1.2.3", "v1.2.3+dirty", false},
		{"v0.0.0-20261221010203-0123456789ab", "v0.0.0-20261221010204-0123456789ab", true},
		{unknownVersion, "v1.2.3", false},
		{"v1.2.3", unknownVersion, false},
	} {
		if is := (Release{Version: c.a}).IsOlderThan(Release{Version: c.b}); is != c.want {
			t.Errorf("%s older than %s: %t", c.a, c.b, is)
		}
	}
}
