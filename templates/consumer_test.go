//go:build consumers

package templates

import (
	"slices"
	"testing"

	"muster/test/support/consumer"
)

func TestShellcheck(t *testing.T) {
	t.Parallel()
	scripts := sourceFiles(t)
	ofApply := slices.DeleteFunc(slices.Clone(ApplySteps), func(s JobStep) bool { return s.Phase != "apply" })
	if steps := len(Steps) + len(ofApply); len(scripts) != steps+86 {
		t.Errorf("%d scripts for %d steps, and 86 libraries, main parts, steps of images and scripts that run by themselves",
			len(scripts), steps)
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
