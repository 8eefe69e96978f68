package secrets

import (
	"testing"

	"muster/internal/secrets/credential"
)

// docs/reference/threat-model.md says that only a new name takes a label back.
func TestOldLabelsLastAsLongAsTheName(t *testing.T) {
	a, err := Test().Authority("k8s")
	if err != nil {
		t.Fatal(err)
	}
	grant := func(name string) (credential.Secret, credential.Identity) {
		text, err := a.grant(credential.Identity{Name: name})
		id, unread := credential.VerifyGrant(a.certificate, "k8s", string(text.Reveal()))
		if err != nil || unread != nil {
			t.Fatal(err, unread)
		}
		return text, id
	}
	old, _ := grant("w1")
	signed, err := a.SignLabels(old, map[string]string{"node-restriction.kubernetes.io/payments": "yes"})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"w1": true, "w2": false} {
		_, id := grant(name)
		if _, err := credential.VerifyLabels(a.certificate, id, signed); (err == nil) != want {
			t.Errorf("the old labels with a new grant for %s: %v", name, err)
		}
	}
}
