package session

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/problem"
	"muster/internal/base/terminal"
	"muster/internal/kube"
)

// Plan is what a run would do, and what it would not.
type Plan struct {
	Cluster string `json:"cluster"`
	// ClusterVersion is the version of the oldest API server, and Wants that of the spec.
	ClusterVersion string `json:"runs"`
	SpecVersion    string `json:"wants"`
	// InSync is true if there is nothing but warnings.
	InSync     bool        `json:"agrees"`
	Changes    PlanChanges `json:"changes"`
	NotApplied PlanLines   `json:"notApplied"`
	Refusals   PlanLines   `json:"refusals"`
	Warnings   PlanLines   `json:"warnings"`
	// Assumptions are what the run relies on, and cannot prove.
	Assumptions PlanLines `json:"assumptions,omitempty"`
	// RebootsDue are the machines that the run has given updates which wait for a reboot.
	RebootsDue []string `json:"rebootsDue,omitempty"`
}

// NewPlan returns an empty plan, whose JSON has lists.
func NewPlan(cluster string, wants kube.Version) *Plan {
	return &Plan{Cluster: cluster, SpecVersion: wants.String(), Changes: PlanChanges{}, NotApplied: PlanLines{}, Refusals: PlanLines{},
		Warnings: PlanLines{}}
}

// PlanLine is about one machine, or without one about the cluster.
type PlanLine struct {
	Machine string `json:"machine"`
	// Code is set for all lines except changes.
	Code code.Code `json:"code,omitzero"`
	Text string    `json:"text"`
}

// PlanChanges are the steps of a run. Each is listed once.
type PlanChanges []PlanLine

// Add skips the steps that are already listed.
func (c *PlanChanges) Add(machine string, texts ...string) {
	(*PlanLines)(c).Add(code.Code{}, machine, texts...)
}

// Addf adds one formatted step.
func (c *PlanChanges) Addf(machine, format string, args ...any) {
	c.Add(machine, fmt.Sprintf(format, args...))
}

// PlanLines has each line once.
type PlanLines []PlanLine

// Add leaves out the lines that are there already.
func (l *PlanLines) Add(cause code.Code, machine string, texts ...string) {
	for _, text := range texts {
		if line := (PlanLine{machine, cause, text}); !slices.Contains(*l, line) {
			*l = append(*l, line)
		}
	}
}

// Addf adds one formatted line.
func (l *PlanLines) Addf(cause code.Code, machine, format string, args ...any) {
	l.Add(cause, machine, fmt.Sprintf(format, args...))
}

// AddMessages adds one line for each message.
func (l *PlanLines) AddMessages(machine string, messages ...code.Message) {
	for _, m := range messages {
		l.Add(m.Code, machine, m.Text)
	}
}

// AsError returns all lines in one, or nil.
func (l PlanLines) AsError() error {
	if len(l) == 0 {
		return nil
	}
	return errors.New(strings.Join(strings.Fields(strings.ReplaceAll(strings.TrimSpace(l.format("")), "\n", ";")), " "))
}

// maxListedMachines is the number of machines up to which a line names all. The JSON always does.
const maxListedMachines = 20

// format has one line for all machines with the same text.
func (l PlanLines) format(prefix string) string {
	var order []string
	machines := map[string][]string{}
	for i, line := range l {
		if machines[line.Text] == nil {
			order = slices.Insert(order, insertionIndex(order, line.Machine, l[i+1:]), line.Text)
		}
		machines[line.Text] = append(machines[line.Text], cmp.Or(line.Machine, "cluster"))
	}
	var b strings.Builder
	for _, text := range order {
		who := strings.Join(machines[text], ", ")
		if len(machines[text]) > maxListedMachines {
			who = problem.Names(machines[text])
		}
		for line := range strings.SplitSeq(prefix+text, "\n") {
			fmt.Fprintf(&b, "  %-14s  %s\n", who, terminal.Masked(line))
			who = ""
		}
	}
	return b.String()
}

// insertionIndex returns where a machine's text belongs among those of the others: before what the machine does later.
func insertionIndex(order []string, machine string, later PlanLines) int {
	for _, line := range later {
		if line.Machine != machine {
			break
		}
		if i := slices.Index(order, line.Text); i >= 0 {
			return i
		}
	}
	return len(order)
}

func (p *Plan) String() string {
	text := fmt.Sprintf("%s runs %s; the spec says %s\n", p.Cluster, p.ClusterVersion, p.SpecVersion) + PlanLines(p.Changes).format("") +
		p.Assumptions.format("assumes: ") + p.Warnings.format("warning: ") + p.FormatNotApplied() + p.Refusals.format("refused: ")
	switch {
	case len(p.Changes)+len(p.Refusals) > 0:
	case len(p.NotApplied) > 0:
		text += "nothing to change but the above, which this run cannot apply\n"
	default:
		text += "nothing to change\n"
	}
	return text
}

// FormatNotApplied returns the lines of what is not applied.
func (p *Plan) FormatNotApplied() string { return p.NotApplied.format("not applied: ") }
