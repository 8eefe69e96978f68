package credential_test

import (
	"errors"
	"maps"
	"strings"
	"testing"

	"muster/internal/secrets/credential"
)

// TestLabels: labels are accepted only with the grant for which they were signed.
func TestLabels(t *testing.T) {
	key, ca := newCA(t)
	id := credential.Identity{Cluster: "k8s", Role: credential.Worker, Name: "w", Serial: anySerial}
	want := map[string]string{"node-role.kubernetes.io/storage": "", "topology.kubernetes.io/rack": "r1"}
	signed, err := credential.SignLabels(key, id, want)
	if err != nil {
		t.Fatal(err)
	}
	if rest := strings.Trim(signed, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_."); rest != "" {
		t.Errorf("characters %q need quoting in curl's configuration", rest)
	}
	if got, err := credential.VerifyLabels(ca, id, signed); err != nil || !maps.Equal(got, want) {
		t.Errorf("the labels are %v, %v", got, err)
	}
	other, elsewhere := id, id
	other.Serial = strings.Repeat("1", len(anySerial))
	elsewhere.Cluster = "other"
	grant := sign(t, key, id)
	for name, c := range map[string]struct {
		id   credential.Identity
		text string
	}{
		"of another machine": {other, signed}, "of another cluster": {elsewhere, signed}, "changed": {id, "a" + signed},
		"a grant": {id, grant}, "without a signature": {id, strings.Split(signed, ".")[0]}, "empty": {id, ""},
	} {
		if got, err := credential.VerifyLabels(ca, c.id, c.text); !errors.Is(err, credential.ErrInvalidLabels) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
	if _, err := credential.VerifyGrant(ca, "k8s", signed); err == nil {
		t.Error("labels pass for a grant")
	}
	if _, err := credential.SignLabels(key, id, map[string]string{"a": strings.Repeat("x", 6<<10)}); err == nil {
		t.Error("labels that no request can have are signed")
	}
}
