package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/session"
	"muster/templates"
)

// packageKeyQuery asks a machine whether its expiring package signing keys are available with a later expiry date.
// key_offers in templates/scripts/keys.sh answers the query.
type packageKeyQuery struct {
	conf   change.NodeConf
	script string
	// machines all have the same keys with the same expiry dates. Only the first machine runs the query.
	machines []*comparedMachine
	answer   string
	err      error
}

// checkPackageKeys plans the renewal of package signing keys. A key expires without any change of the spec, so no
// difference shows the expiry. A renewal is planned only if a renewed key exists. Otherwise the cluster would count as
// out of sync until upstream publishes one.
func (in *preflight) checkPackageKeys(ctx context.Context) error {
	var askers []*comparedMachine
	inquiries := map[*comparedMachine]*packageKeyQuery{}
	for _, m := range pick.Where(in.machines, func(m *comparedMachine) bool { return m.Observed["expiring"] != "" }) {
		q, err := newPackageKeyQuery(m)
		if err != nil {
			return fmt.Errorf("%s: %w", m.Name, err)
		}
		i := slices.IndexFunc(askers, func(asker *comparedMachine) bool {
			return asker.Observed["expiring"] == m.Observed["expiring"] && inquiries[asker].script == q.script
		})
		if i < 0 {
			askers = append(askers, m)
			inquiries[m] = q
		} else {
			q = inquiries[askers[i]]
		}
		q.machines = append(q.machines, m)
	}
	err := session.InParallel(func(ctx context.Context, m *comparedMachine) error {
		in.Progressf("  %s: asking for extended package keys", m.Name)
		seen, err := in.Call(ctx, m.Node, 0, inquiries[m].script+"offers", nil)
		inquiries[m].answer = seen["offers"]
		inquiries[m].err = err
		return context.Cause(ctx)
	})(ctx, askers)
	for _, asker := range askers {
		for _, m := range inquiries[asker].machines {
			in.planPackageKeyRenewal(m, inquiries[asker])
		}
	}
	return err
}

// newPackageKeyQuery builds a query that uses the key URLs that the machine will have after this run.
func newPackageKeyQuery(m *comparedMachine) (*packageKeyQuery, error) {
	conf, err := change.ParseNodeConf(string(m.NextNodeConf()))
	if err != nil {
		return nil, err
	}
	q := &packageKeyQuery{conf: conf}
	for _, name := range []string{"KEY_FILES", "KEY_FINGERPRINTS", "KEY_URLS", "KUBERNETES_VERSION"} {
		q.script += name + "=" + change.FormatBashArray(conf.List(name)) + "\n"
	}
	return q, nil
}

func (in *preflight) planPackageKeyRenewal(m *comparedMachine, q *packageKeyQuery) {
	if q.err != nil {
		in.plan.Warnings.Addf(code.PackageKeyExpiring, m.Name,
			"a package key has expired or does so soon, and the question for an extended copy failed: %v", q.err)
	}
	fingerprints := q.conf.List("KEY_FINGERPRINTS")
	for line := range strings.Lines(q.answer) {
		var i int
		var end, offered, now int64
		if _, err := fmt.Sscan(line, &i, &end, &offered, &now); err != nil || i < 0 || i >= len(fingerprints) {
			in.plan.Warnings.Addf(code.PackageKeyExpiring, m.Name, "its answer about a package key cannot be read: %q", line)
			continue
		}
		expiry := "expires on "
		if end <= now {
			expiry = "expired on "
		}
		expiry += time.Unix(end, 0).UTC().Format(time.DateOnly)
		if offered <= max(end, now) {
			in.plan.Warnings.Addf(code.PackageKeyExpiring, m.Name,
				"the package key %s %s, and no extended copy was found: run the same command again when there is one, "+
					"or in packages.repositories add {url: URL, fingerprint: %[1]s} to the source's gpgKeys", fingerprints[i], expiry)
			continue
		}
		in.plan.Changes.Addf(m.Name, "an extended copy of the package key %s, which %s", fingerprints[i], expiry)
		if m.packageKeyExpiries == nil {
			m.packageKeyExpiries = slices.Repeat([]string{"0"}, len(fingerprints))
		}
		m.packageKeyExpiries[i] = fmt.Sprint(offered)
	}
}

func (c *machineExecutor) renewPackageKeys(ctx context.Context, m *comparedMachine) error {
	j := c.jobs.newJob(m, templates.StepPackageKeys)
	j.Add("key_ends", m.packageKeyExpiries...)
	return c.runJob(ctx, j)
}
