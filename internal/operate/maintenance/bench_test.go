package maintenance

import (
	"context"
	"fmt"
	"io"
	"testing"

	"muster/internal/operate/session"
	"muster/test/support/fake"
)

// BenchmarkScale drains a worker with 30 pods, and uncordons it. A second of the fake cluster takes 10 ms.
func BenchmarkScale(b *testing.B) {
	for _, machines := range []int{3, 500} {
		b.Run(fmt.Sprint(machines), func(b *testing.B) {
			spec := fake.SpecWith(b, fake.WithWorkers(machines-1))
			c := &testCluster{Cluster: fake.New(b, spec), spec: spec}
			c.Forgets = true
			c.Crowd()
			for b.Loop() {
				c.runOnFastClock(Drain)
				c.runOnFastClock(Uncordon)
			}
			c.ReportReads(b)
		})
	}
}

func (c *testCluster) runOnFastClock(command func(context.Context, Config) (*session.Plan, error)) {
	common := session.Config{User: session.NewUserName(), Login: c.Login, Findings: c.Findings, Progress: io.Discard,
		Timeout: 600 * fake.Second, PollInterval: fake.Second, Second: fake.Second, Confirm: context.Cause,
		Show: func(p *session.Plan) { c.Show(p.String()) }}
	c.Begin(fake.Run{User: common.User})
	defer c.End()
	_, err := command(c.T.Context(), c.config(common, "w001"))
	fake.Must(c.T, err)
}
