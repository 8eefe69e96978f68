package rendezvous

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"
)

// WriteTable writes the report for people: one line for each node, in the order of the report, then one for each pool.
func (r StatusReport) WriteTable(w io.Writer) error { return r.WriteTableWithReady(w, nil) }

// WriteTableWithReady adds the column READY, unless ready is nil.
func (r StatusReport) WriteTableWithReady(w io.Writer, ready func(node string) string) error {
	var b strings.Builder
	fmt.Fprintf(&b, "cluster %s: %s\n", r.Cluster, r.Summary())
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	row := func(name, role, state, isReady string, rest ...string) {
		cells := []string{name, role, state}
		if ready != nil {
			cells = append(cells, isReady)
		}
		fmt.Fprintln(t, strings.Join(append(cells, rest...), "\t"))
	}
	row("NAME", "ROLE", "STATE", "READY", "STEP", "SINCE", "NOTE")
	for _, n := range r.Nodes {
		note := n.Error
		if note == "" {
			note = cmp.Or(n.Refused, r.Remarks[n.Name])
		}
		isReady := ""
		if ready != nil {
			isReady = ready(n.Name)
		}
		row(n.Name, string(n.Role), n.State(), isReady, n.Step, Age(r.Now, n.Since), note)
	}
	for _, p := range r.Pools {
		row(p.Name, "pool", p.State(), "", fmt.Sprint("machines: ", len(p.Members)), "", "")
	}
	if err := t.Flush(); err != nil {
		return err
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// Summary says in one line how far the cluster is.
func (r StatusReport) Summary() string {
	switch {
	case r.Trouble != "":
		return r.Trouble
	case r.Store.UID == "":
		return "the control planes are still forming their store"
	case r.Init.Committed != nil && r.Join.Holder != "":
		return fmt.Sprintf("made by %s, %s is joining", r.Init.Committed.Node, r.Join.Holder)
	case r.Init.Committed != nil:
		return "made by " + r.Init.Committed.Node
	case r.Init.Holder != "":
		return fmt.Sprintf("kubeadm init is running on %s (epoch %d)", r.Init.Holder, r.Init.Epoch)
	}
	return "no control plane has begun kubeadm init yet"
}

// Age is the rounded time between since and now. The two may come from different clocks, so a time that is still to
// come counts as now.
func Age(now, since time.Time) string {
	if since.IsZero() {
		return ""
	}
	d := max(0, now.Sub(since))
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%ds", int(d.Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%dm", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%dh%dm", int(d.Hours()), int(d.Minutes())%60)
	}
	return fmt.Sprintf("%dd", int(d.Hours())/24)
}
