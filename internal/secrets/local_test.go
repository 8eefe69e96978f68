package secrets

import "testing"

// The machines of gen up trust these secrets for as long as they exist.
func TestLocalSecretsStayTheSame(t *testing.T) {
	const want = "7400:06e6:ab84:731f:1533"
	if got := Test().DeriveForLocalVMs().Fingerprint(); got != want || got == Test().Fingerprint() {
		t.Errorf("the fingerprint is %s, want %s", got, want)
	}
}
