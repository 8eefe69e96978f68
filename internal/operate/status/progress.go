package status

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"muster/internal/base/terminal"
)

// ProgressDisplay shows one View after the other. On a terminal it redraws a table, and elsewhere it prints a line for each change.
type ProgressDisplay struct {
	Out io.Writer
	// Size returns the columns and lines of the terminal. It is nil if Out is none.
	Size func() (columns, lines int)

	last map[string]string // the last line of each machine, and of the cluster
	seen map[string]bool
	live terminal.LiveText
	// changed is when a line last changed, and reminded when a log last said that none has.
	changed, reminded time.Time
}

// reminderInterval is how long a watch stays silent at most.
const reminderInterval = time.Minute

var numberPattern = regexp.MustCompile(`[0-9]+`)

// Show shows the machines of a view, and reports whether there is anything new. What a machine has said before is not
// new, so that one that fails again and again does not look like progress.
func (w *ProgressDisplay) Show(now time.Time, v ClusterView, machines []MachineProgress) (news bool) {
	if w.last == nil {
		w.last, w.seen = map[string]string{}, map[string]bool{}
	}
	changed := func(name, step, rest, since string) {
		if w.last[name] == step+rest {
			return
		}
		w.last[name] = step + rest
		w.changed = now
		key := name + " " + numberPattern.ReplaceAllString(step+rest, "0") // times and counts of tries
		news, w.seen[key] = news || !w.seen[key], true
		if w.Size == nil {
			fmt.Fprintln(w.Out, terminal.Masked(fmt.Sprintf("%s %s: %s%s%s", now.Format(time.TimeOnly), name, step, since, rest)))
		}
	}
	changed("cluster "+v.Cluster, "", v.Summary(), "")
	for _, m := range machines {
		step := m.Step
		rest := ""
		since := ""
		if m.Ready {
			step = "Ready"
		} else if m.Since != "" {
			since = " (for " + m.Since + ")"
		}
		if m.WaitsFor != "" {
			rest += "; waits for " + m.WaitsFor
		}
		if m.Error != "" {
			rest += "; " + m.describeError()
		}
		changed(m.Name, step, rest, since)
	}
	if w.Size != nil {
		w.drawTable(v, machines, w.stillWaitingMessage(now))
	} else {
		w.printReminder(now, machines)
	}
	return news
}

// stillWaitingMessage says for how long nothing has changed. It is empty for a short time.
func (w *ProgressDisplay) stillWaitingMessage(now time.Time) string {
	quiet := now.Sub(w.changed)
	if quiet < reminderInterval {
		return ""
	}
	return fmt.Sprintf("still waiting, with no change for %d min", int(quiet.Minutes()))
}

// printReminder shows in a log that gen has not got stuck itself.
func (w *ProgressDisplay) printReminder(now time.Time, machines []MachineProgress) {
	waiting := w.stillWaitingMessage(now)
	first := slices.IndexFunc(machines, func(m MachineProgress) bool { return !m.Ready })
	if waiting == "" || first < 0 || now.Sub(w.reminded) < reminderInterval {
		return
	}
	w.reminded = now
	m := machines[first]
	fmt.Fprintln(w.Out, terminal.Masked(fmt.Sprintf("%s %s; %s: %s", now.Format(time.TimeOnly), waiting, m.Name, m.Step)))
}

// describeError is the last error and what to do about it.
func (m MachineProgress) describeError() string {
	if m.Advice == "" {
		return "last error: " + m.Error
	}
	return "last error: " + m.Error + "; what to do: " + m.Advice
}

// PrintLine prints a line that stays. On a terminal the next table comes below it.
func (w *ProgressDisplay) PrintLine(to io.Writer, line string) {
	w.live.Erase()
	fmt.Fprintln(to, terminal.Masked(line))
}

// drawTable replaces the table. If the terminal is too low for all machines, those that are not Ready come first.
func (w *ProgressDisplay) drawTable(v ClusterView, machines []MachineProgress, waiting string) {
	_, room := w.Size()
	ready := 0
	var rows, failing []MachineProgress
	for _, m := range machines {
		if m.Ready {
			ready++
		}
		if m.Error != "" {
			failing = append(failing, m)
		}
	}
	rows = slices.Clone(machines)
	if len(rows)+len(failing)+3 > room {
		rows = slices.DeleteFunc(rows, func(m MachineProgress) bool { return m.Ready })
		rows = rows[:min(len(rows), room/2)]
	}
	var text strings.Builder
	summary := v.Summary()
	if waiting != "" {
		summary = waiting + "; " + summary
	}
	fmt.Fprintf(&text, "cluster %s: %d of %d Ready; %s\n", v.Cluster, ready, len(machines), summary)
	t := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "NAME\tROLE\tREADY\tSTEP\tSINCE\tWAITS FOR")
	for _, m := range rows {
		ready := "no"
		if m.Ready {
			ready = "yes"
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\n", m.Name, m.Role, ready, m.Step, m.Since, m.WaitsFor)
	}
	_ = t.Flush() // a Builder never fails
	if left := len(machines) - len(rows); left > 0 {
		fmt.Fprintf(&text, "and %d more\n", left)
	}
	for _, m := range failing {
		fmt.Fprintf(&text, "%s: %s\n", m.Name, m.describeError())
	}
	w.live.Out, w.live.Size = w.Out, w.Size
	w.live.Draw(text.String())
}

// DescribeUnreadyMachines says of each machine that is not Ready where it is, and what to do.
func DescribeUnreadyMachines(machines []MachineProgress) string {
	const most = 20
	var lines []string
	for _, m := range machines {
		line := "  " + m.Name + ": " + m.Step
		switch {
		case m.Ready:
			continue
		case m.Error != "":
			line += "; " + m.describeError()
		case m.WaitsFor != "":
			line += "; waits for " + m.WaitsFor + "; what to do: " + m.Advice
		default:
			line += "; what to do: " + m.Advice
		}
		lines = append(lines, terminal.Masked(line))
	}
	if len(lines) > most {
		lines = append(lines[:most], fmt.Sprintf("  and %d more", len(lines)-most))
	}
	return strings.Join(lines, "\n")
}
