package reflow

import (
	"strings"
	"testing"
)

func TestFit(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"short lines stay": {"a  b\n\n  c\n", "a  b\n\n  c\n"},
		"sentence": {"cluster.yaml:3:1: the first boot disables the host firewall\n",
			"cluster.yaml:3:1: the first boot\n  disables the host firewall\n"},
		"label": {"  cp1  the kubelet restarts with its new settings", "  cp1  the kubelet restarts with its new\n       settings"},
		"long label": {"  worker1, worker2, worker3  the kubelet restarts",
			"  worker1, worker2, worker3\n      the kubelet restarts"},
		"list item": {"  - issue new kubeconfigs and read-only credentials", "  - issue new kubeconfigs and read-only\n    credentials"},
		"question":  {"There is no cluster.yaml here. Write one? [Y/n] ", "There is no cluster.yaml here. Write\n  one? [Y/n] "},
		"colors have no width": {"\x1b[1;33mwarning\x1b[0m: this line has exactly 40 chars.",
			"\x1b[1;33mwarning\x1b[0m: this line has exactly 40 chars."},
		"wrapped cells": {"NAME  LAST BACKUP                   ETCD\ncp1   2h ago, only on this machine  1 MiB, no alarm\nnote",
			"NAME  LAST BACKUP        ETCD\ncp1   2h ago, only on    1 MiB, no alarm\n      this machine\nnote"},
		"notes go below": {"NAME        STEP        NOTE\nk8s-master  installing  the package server does not answer in time\n" +
			"k8s-node1   joined      \n",
			"NAME        STEP\nk8s-master  installing\n    the package server does not answer\n    in time\nk8s-node1   joined\n"},
	} {
		if got := FitToWidth(c.text, 40); got != c.want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, c.want)
		}
	}
}

// The first half of a broken command would act on the cluster in cluster.yaml.
func TestCommandsStayOnOneLine(t *testing.T) {
	for _, command := range []string{
		"gen revoke w3 -spec staging.yaml", "`gen remove -off w3 -spec staging.yaml`", "bin/gen reopen w1 -spec 'my spec.yaml' -real",
		"sudo /opt/gen serve -reinstall n1 -spec base.yaml -spec staging.yaml", "kubectl -n db delete pvc data --wait=false",
	} {
		for width := 20; width < 100; width++ {
			for _, text := range []string{"the machine's key has leaked, so run " + command + ", and wait", "run:\n  " + command} {
				if got := FitToWidth(text, width); !strings.Contains(got, command) {
					t.Fatalf("at %d columns:\n%s", width, got)
				}
			}
		}
	}
}

func TestParagraphs(t *testing.T) {
	got := WrapParagraphs("one two three\nfour five\n\n  an example that is long\nsix", 10)
	if want := "one two\nthree four\nfive\n\n  an example that is long\nsix"; got != want {
		t.Errorf("got\n%s", got)
	}
}

func FuzzFit(f *testing.F) {
	f.Add("NAME  NOTE\ncp1   run `gen apply -yes` or 'a b' 東京\n  - it's  long", 12)
	f.Fuzz(func(t *testing.T, text string, width int) {
		got := FitToWidth(text, width%200)
		if headerLinePattern.MatchString(text) || strings.Contains(text, "\n") { // tables move their words
			return
		}
		if strings.Join(strings.Fields(got), "") != strings.Join(strings.Fields(text), "") {
			t.Errorf("%q becomes %q", text, got)
		}
	})
}
