//go:build consumers

package templates

import (
	"testing"

	"muster/test/support/consumer"
)

func TestShellcheck(t *testing.T) {
	t.Parallel()
	scripts := sourceFiles(t)
	if len(scripts) != len(Steps)+27 {
		t.Errorf("%d scripts for %d steps, four of images, 15 libraries, two main parts, and six that run by themselves",
			len(scripts), len(Steps))
	}
	scripts["muster.sh"] = script(t, stepNames())
	consumer.Shellcheck(t, scripts)
}

func TestSystemdReadsUnits(t *testing.T) {
	t.Parallel()
	units, err := Units("/opt/muster", "/opt/bin/rendezvous", []string{"containerd.service"})
	must(t, err)
	files := map[string][]byte{}
	for _, u := range units {
		files[u.Name] = []byte(u.Contents)
	}
	consumer.SystemdVerify(t, files)
}
