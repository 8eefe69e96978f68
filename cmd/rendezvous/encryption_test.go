package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"muster/internal/base/durable"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/kubernetes"
)

// These keys are made for the test.
const keyA, keyB = "b25seS1mb3ItdGVzdHMtQQ==", "b25seS1mb3ItdGVzdHMtb25seS1mb3ItdGVzdHMtQkI="

func withKeys(keys ...string) string {
	text := "resources:\n  - resources: [secrets]\n    providers:\n      - aescbc:\n          keys:\n"
	for _, key := range keys {
		text += fmt.Sprintf("            - name: key%d\n              secret: %s\n", len(key), key)
	}
	return text + "      - identity: {}\n"
}

// checked returns what a joining machine says to an answer of the cluster.
func checked(t *testing.T, theirs rendezvous.Encryption, failure error) string {
	var said strings.Builder
	m := &machine{out: &said}
	err := m.checkEncryption(t.Context(), func(context.Context) (rendezvous.Encryption, error) { return theirs, failure })
	if err != nil {
		return "refused: " + err.Error()
	}
	return strings.TrimPrefix(said.String(), "muster: rendezvous: ")
}

func TestJoiningControlPlaneComparesEncryption(t *testing.T) {
	const otherKeys, differs = "refused: FILE (encryption-provider-config) has other keys", "FILE (encryption-provider-config) differs"
	const asJSON = `{"resources":[{"resources":["secrets"],"providers":[{"aescbc":{"keys":[{"name":"key24","secret":"%s"}]}},` +
		`{"identity":{}}]}]}`
	for _, c := range []struct{ name, file, theirs, ours, want string }{
		{"the same", "own", withKeys(keyA), withKeys(keyA), ""},
		{"saved on Windows", "own", withKeys(keyA), "\ufeff" + strings.ReplaceAll(withKeys(keyA)+"# secret: x\n", "\n", "\r\n"), ""},
		{"as JSON", "own", withKeys(keyA), fmt.Sprintf(asJSON, keyA), ""},
		{"another key", "own", withKeys(keyA), withKeys(keyB), otherKeys},
		{"another key as JSON", "own", withKeys(keyA), fmt.Sprintf(asJSON, keyB), otherKeys},
		{"it would write with a new key", "own", withKeys(keyA), withKeys(keyB, keyA), otherKeys},
		{"the cluster writes with a new key", "own", withKeys(keyB, keyA), withKeys(keyA), otherKeys},
		{"the cluster has gone to KMS", "own", "providers: [{kms: {name: a}}, {identity: {}}]", withKeys(keyA), otherKeys},
		{"a rotation has begun", "own", withKeys(keyA), withKeys(keyA, keyB), differs},
		{"a rotation is half done", "own", withKeys(keyB, keyA), withKeys(keyA, keyB), differs},
		{"the key has an anchor", "own", withKeys(keyA), withKeys("&key " + keyA), differs},
		{"missing", "own", withKeys(keyA), "", "refused: the cluster's API servers need their encryption-provider-config: open FILE"},
		{"missing in the cluster", "own", "", withKeys(keyA), "encryption at rest is not compared"},
		{"it comes with the certificates", kubernetes.EncryptionFile, withKeys(keyA), "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			folder := t.TempDir()
			file := folder + "/" + c.file
			putOrRemove(t, folder+"/manifests/kube-apiserver.yaml", "- --encryption-provider-config="+file)
			putOrRemove(t, file, c.theirs)
			cluster := kubernetes.Cluster{AdminConf: folder + "/admin.conf", PKI: folder, Joined: func() bool { return true }}
			theirs, err := cluster.Encryption(t.Context())
			putOrRemove(t, file, c.ours)
			got := strings.ReplaceAll(checked(t, theirs, err), file, "FILE")
			if !strings.HasPrefix(got, c.want) || (c.want == "" && got != "") {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if strings.Contains(fmt.Sprint(got, theirs), keyA[:12]) {
				t.Error("a key is shown")
			}
		})
	}
}

func putOrRemove(t *testing.T, file, text string) {
	t.Helper()
	if err := os.RemoveAll(file); err != nil {
		t.Fatal(err)
	}
	if text == "" {
		return
	}
	if err := durable.Replace(file, []byte(text)); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyAnOlderRendezvousNeedNotDescribeItsEncryption(t *testing.T) {
	if got := checked(t, rendezvous.Encryption{}, rendezvous.NewUnknownCallError()); !strings.HasSuffix(got, "an older release\n") {
		t.Errorf("at an older one: %q", got)
	}
	theirs, err := (&kubernetes.Cluster{Joined: func() bool { return false }}).Encryption(t.Context())
	if got := checked(t, theirs, err); !strings.HasPrefix(got, "refused") {
		t.Errorf("at one that has not joined: %q", got)
	}
}
