//go:build consumers

package main

import (
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The error of a failed kubeadm has the cause, and not the hints that kubeadm prints after it. The token is made for
// this test.
func TestErrorOfKubeadmHasTheCause(t *testing.T) {
	programs, err := filepath.Glob("../../build/tools/kubeadm-v*")
	if len(programs) == 0 {
		t.Fatalf("there is no kubeadm: run make tools (%v)", err)
	}
	for _, program := range programs {
		for args, want := range map[string]string{
			"join --config /none.yaml": `exit status 1: (error: )?unable to read config from "/none.yaml"`,
			"join phase preflight 10.0.0.1:6443 --token abcdef.0123456789abcdef --discovery-token-unsafe-skip-ca-verification " +
				"--cri-socket unix:///none.sock": `exit status \d: \[ERROR [^]]+\]: \S`,
		} {
			err := (&machine{out: io.Discard}).run(t.Context(), append([]string{"unshare", "--net", program}, strings.Fields(args)...))
			if err == nil || !regexp.MustCompile(want).MatchString(err.Error()) {
				t.Errorf("%s %s: the error is %v, not %s", program, args, err, want)
			}
		}
	}
}
