//go:build linux

package vm

import "testing"

// A platform with room makes a boot config plain, which is no change for a machine.
func TestAnotherFormHasNotChanged(t *testing.T) {
	packed := wish(t, static, cp).findNode("cp")
	plain := wish(t, static+"\nplatform: libvirt", cp).findNode("cp")
	if packed.Digest == plain.Digest || !plain.matchesConfigDigest(packed.Digest) || !packed.matchesConfigDigest(plain.Digest) {
		t.Error("the two forms are not taken for the same boot config")
	}
	if other := wish(t, static, cp, w1).findNode("cp"); plain.matchesConfigDigest(other.Digest) {
		t.Error("the boot config of another spec is taken for the same")
	}
}
