//go:build consumers

package debian

import (
	"bytes"
	"testing"
)

// The keys in gen are those of the package debian-archive-keyring, and no others.
func TestKeysAreDebians(t *testing.T) {
	ours, err := (&Archive{}).loadKeyring()
	if err != nil || len(ours) != 2 {
		t.Fatalf("%d keys: %v", len(ours), err)
	}
	for i, name := range []string{"automatic", "stable"} {
		theirs, err := (&Archive{Keyring: "/usr/share/keyrings/debian-archive-" + suite + "-" + name + ".gpg"}).loadKeyring()
		if err != nil || !bytes.Equal(theirs[0].PrimaryKey.Fingerprint, ours[i].PrimaryKey.Fingerprint) {
			t.Errorf("the key %s is another: %v", name, err)
		}
	}
}
