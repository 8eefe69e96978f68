package apply

import "testing"

// The key ends on 2026-12-29, and its extended copy in 2029.
const (
	keyEnd         = "0 1798508024 "
	extendedKeyEnd = "1866553200 "
	dayAfterTheEnd = "1798594424\n"
	weekBefore     = "1797903224\n"
)

func (c *fakeCluster) offerKey(offer string) {
	for _, m := range c.Machines {
		m.Answers["expiring"] = keyEnd
		m.Answers["offers"] = keyEnd + offer
	}
}

func TestExpiredKeyIsRenewedWithAnUnchangedSpec(t *testing.T) {
	c := start(t)
	c.offerKey(extendedKeyEnd + dayAfterTheEnd)
	delete(c.Machines["cp2"].Answers, "expiring")
	says(t, c.to(Config{Common: dryRun}), "cp1, w1 +an extended copy of the package key DE15B1.*, which expired on 2026-12-29", succeeds)
	says(t, c.Events, "^$")
	says(t, c.to(Config{}), succeeds)
	says(t, c.Events, "cp1 package-keys", "w1 package-keys", "!cp2", "!cordoned")
}

func TestKeyIsRenewedBeforeItExpires(t *testing.T) {
	c := start(t)
	c.offerKey(extendedKeyEnd + weekBefore)
	says(t, c.to(Config{}), "an extended copy of the package key .*, which expires on 2026-12-29", succeeds)
	says(t, c.Events, "w1 package-keys")
}

func TestKeyWithoutAValidCopyIsAWarning(t *testing.T) {
	c := start(t)
	for _, offered := range []string{"1798508024 ", "1798508025 "} { // the second is newer, and has expired too
		c.offerKey(offered + dayAfterTheEnd)
		says(t, c.to(Config{}), `warning: the package key DE15B1\w+ expired on 2026-12-29, .* add {url: URL, fingerprint: DE15B1\w+} to`,
			"nothing to change", succeeds)
		says(t, c.Events, "^$")
	}
}

func TestFailedRenewalOfAKeyHoldsUpNothing(t *testing.T) {
	c := start(t)
	c.offerKey(extendedKeyEnd + dayAfterTheEnd)
	c.Machines["cp1"].FailsAt = "package-keys"
	says(t, c.to(Config{}, newSysctl), "cp1: the step package-keys failed")
	says(t, c.Events, "w1 files sysctl", "w1 package-keys")
}
