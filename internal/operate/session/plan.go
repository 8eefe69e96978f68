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

// Plan lists the changes that a run would make, the changes that it refuses or cannot apply, and its warnings.
type Plan struct {
	Cluster string `json:"cluster"`
	// ClusterVersion is the version of the oldest API server. SpecVersion is the Kubernetes version in the spec.
	ClusterVersion string `json:"runs"`
	SpecVersion    string `json:"wants"`
	// SpecIgnored is true if the run neither applies the spec nor compares the cluster with it.
	SpecIgnored bool `json:"specIgnored,omitempty"`
	// InSync is true if the plan has no changes, no refusals and no NotApplied lines.
	InSync     bool        `json:"agrees"`
	Changes    PlanChanges `json:"changes"`
	NotApplied PlanLines   `json:"notApplied"`
	Refusals   PlanLines   `json:"refusals"`
	Warnings   PlanLines   `json:"warnings"`
	// Assumptions lists the conditions that the run relies on, but cannot verify.
	Assumptions PlanLines `json:"assumptions,omitempty"`
	// RunWarnings lists the warnings that the run has printed while it worked. Warnings has those of the plan.
	RunWarnings PlanLines `json:"runWarnings"`
	// RebootsDue lists the machines on which the run has installed updates that still need a reboot.
	RebootsDue []string `json:"rebootsDue,omitempty"`
}

// NewPlan returns an empty plan, whose lists are encoded in JSON as [] instead of null.
func NewPlan(cluster string, wants kube.Version) *Plan {
	return &Plan{Cluster: cluster, SpecVersion: wants.String(), Changes: PlanChanges{}, NotApplied: PlanLines{}, Refusals: PlanLines{},
		Warnings: PlanLines{}, RunWarnings: PlanLines{}}
}

// PlanLine is one message in a plan. If Machine is empty, the message is about the whole cluster.
type PlanLine struct {
	Machine string `json:"machine"`
	// Code is set for all lines except changes.
	Code code.Code `json:"code,omitzero"`
	Text string    `json:"text"`
}

// PlanChanges lists the steps of a run, without duplicates.
type PlanChanges []PlanLine

// Add appends steps for a machine, and skips duplicates.
func (c *PlanChanges) Add(machine string, texts ...string) {
	(*PlanLines)(c).Add(code.Code{}, machine, texts...)
}

// Addf adds one formatted step.
func (c *PlanChanges) Addf(machine, format string, args ...any) {
	c.Add(machine, fmt.Sprintf(format, args...))
}

// PlanLines is a list of plan messages without duplicates.
type PlanLines []PlanLine

// Add appends a line for each text, and skips duplicates.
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

// AsError joins all lines into a single-line error. It returns nil if there are no lines.
func (l PlanLines) AsError() error {
	if len(l) == 0 {
		return nil
	}
	return errors.New(strings.Join(strings.Fields(strings.ReplaceAll(strings.TrimSpace(l.format("")), "\n", ";")), " "))
}

// maxListedMachines is the largest number of machines that a printed line lists in full. The JSON output always lists
// all machines.
const maxListedMachines = 20

// format formats the lines for the terminal. Machines with the same text share one line.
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

// insertionIndex returns the index at which a machine's message is inserted into the output order. The message goes
// before the machine's later messages, so that each machine's steps stay in sequence.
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
	ofSpec := "the spec says " + p.SpecVersion
	if p.SpecIgnored {
		ofSpec = "the spec is not applied"
	}
	text := fmt.Sprintf("%s runs %s; %s\n", p.Cluster, p.ClusterVersion, ofSpec) + PlanLines(p.Changes).format("") +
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

// unavoidableWarnings only describe the operation that the user has asked for, so no fix can remove them from its plan.
var unavoidableWarnings = []code.Code{code.UpdatesIrreversible, code.APIDowntime, code.WipeRequired, code.BootConfigsInvalidated,
	code.CredentialsNotRevoked, code.ProbesReset}

// refuseWarnings adds a refusal if the plan has a warning that is not one of unavoidableWarnings.
func (p *Plan) refuseWarnings() {
	var causes []string
	for _, w := range p.Warnings {
		if !slices.Contains(unavoidableWarnings, w.Code) && !slices.Contains(causes, w.Code.String()) {
			causes = append(causes, w.Code.String())
		}
	}
	if len(causes) > 0 {
		p.Refusals.Addf(code.StrictWarnings, "", "-strict treats the warnings above as errors (%s): fix them, or remove -strict",
			strings.Join(causes, ", "))
		p.InSync = false
	}
}

// FormatNotApplied formats the NotApplied lines for the terminal.
func (p *Plan) FormatNotApplied() string { return p.NotApplied.format("not applied: ") }
