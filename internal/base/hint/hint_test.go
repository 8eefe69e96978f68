package hint

import (
	"strings"
	"testing"
)

func TestCommandWithoutFormatter(t *testing.T) {
	if got := Formatter(nil).Quoted("apply", "-keep", "my file"); got != "`gen apply -keep 'my file'`" {
		t.Error(got)
	}
}

func TestRelayed(t *testing.T) {
	staging := Formatter(func(words ...string) string { return "gen " + strings.Join(words, " ") + " -spec s.yaml" })
	for _, want := range []string{
		"w1 is revoked; `gen reopen w1 -spec s.yaml` takes that back",
		"take it out with `gen revoke pools/a.b -spec s.yaml`. Then",
		"which `gen remove -off NODE -spec s.yaml` does",
		"then run `gen apply -patch -reboot w1 -spec s.yaml`, or `gen apply -spec s.yaml`",
		"power it off, or run gen remove w1.lan -spec s.yaml.",
		"correct the spec, and run gen apply -spec s.yaml again; or run gen pin -write -spec s.yaml",
		"run gen apply -dry-run -spec s.yaml for a new plan",
		"see gen status -spec s.yaml, or rendezvous status",
		"it is unhealthy since gen apply changed it; run gen remove again",
	} {
		got := staging.Relayed(strings.ReplaceAll(want, " -spec s.yaml", ""))
		if got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		if again := staging.Relayed(got); again != got {
			t.Errorf("a second call changes %q to %q", got, again)
		}
	}
}
