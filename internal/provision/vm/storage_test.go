package vm

import (
	"fmt"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
)

func ownCodeIn(t *testing.T, settings string) string {
	t.Helper()
	var c spec.Cluster
	var problems problem.List
	decode.IntoPart(&c, []byte("spec: {"+settings+"}"), &problems)
	if problems.Failed() {
		t.Fatal(problems.Sorted())
	}
	c.Default(spec.Facts{})
	AddClockSyncService(&c)
	WarnAboutUserCode(&c, &problems)
	return fmt.Sprint(problems.Sorted())
}

func TestAllThatMayRunGetsANotice(t *testing.T) {
	for _, scope := range []string{"%s", "controlPlane: {%s}", "worker: {%s}", "nodes: [{name: a, role: worker, %s}]"} {
		for setting, want := range map[string]string{
			"files: [{path: /etc/cron.d/offsite, contents: a}]":                                "files run",
			"files: [{path: /etc/kubernetes/manifests/a.yaml, source: ./a, mode: \"0600\"}]":   "files run",
			"files: [{path: /etc/systemd/system/muster-backup.service.d/a.conf, source: ./a}]": "files run",
			"units: [{name: a.timer, enabled: true}]":                                          "units run",
			"commands: {before: [a]}":                                                          "commands run",
			"profile: ./own.yaml":                                                              "the profile's files and units run",
		} {
			settings := fmt.Sprintf(scope, setting)
			if said := ownCodeIn(t, settings); !strings.Contains(said, want) {
				t.Errorf("%s: %s", settings, said)
			}
		}
	}
	if said := ownCodeIn(t, "cni: {manifests: [./a.yaml]}"); !strings.Contains(said, "cni.manifests run") {
		t.Error(said)
	}
	if said := ownCodeIn(t, "profile: debian13-containerd, kubernetes: {version: v1.37.3, hardening: cis}"); said != "[]" {
		t.Errorf("what gen adds itself gets a notice: %s", said)
	}
}

func TestSnippetsGetAWarning(t *testing.T) {
	var c spec.Cluster
	c.Spec.Worker.Butane.Items = []spec.Snippet{{}}
	var problems problem.List
	WarnAboutUserCode(&c, &problems)
	if problems.Count(problem.Warning) != 1 {
		t.Error(problems.Sorted())
	}
}
