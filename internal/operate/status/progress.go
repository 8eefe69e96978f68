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

// ProgressDisplay prints a series of ClusterViews. On a terminal it redraws a table. Otherwise it prints one line for
// each change.
type ProgressDisplay struct {
	Out io.Writer
	// Size returns the terminal's dimensions. It is nil if Out is not a terminal.
	Size func() (columns, lines int)

	last map[string]string // the latest status line, by machine or cluster
	seen map[string]bool
	live terminal.LiveText
	// changed is the time of the last status change, and reminded is the time of the last "still waiting" line.
	changed, reminded time.Time
}

// reminderInterval is the longest time that a ProgressDisplay goes without output.
const reminderInterval = time.Minute

var numberPattern = regexp.MustCompile(`[0-9]+`)

// Show prints the machines' progress, and reports whether any status is new. A status that a machine has had before is
// not new, so that repeated failures do not count as progress.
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
		key := name + " " + numberPattern.ReplaceAllString(step+rest, "0") // Ignore times and retry counts.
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

// stillWaitingMessage returns a message about how long nothing has changed. It returns "" until reminderInterval has
// passed.
func (w *ProgressDisplay) stillWaitingMessage(now time.Time) string {
	quiet := now.Sub(w.changed)
	if quiet < reminderInterval {
		return ""
	}
	return fmt.Sprintf("still waiting, with no change for %d min", int(quiet.Minutes()))
}

// printReminder prints a periodic "still waiting" line, so that a log shows that gen itself does not hang.
func (w *ProgressDisplay) printReminder(now time.Time, machines []MachineProgress) {
	waiting := w.stillWaitingMessage(now)
	first := slices.IndexFunc(machines, func(m MachineProgress) bool { return !m.Ready })
	if waiting == "" || first < 0 || now.Sub(w.reminded) < reminderInterval {
		return
	}
	w.reminded = now
	m := machines[first]
	line := fmt.Sprintf("%s %s; %s: %s", now.Format(time.TimeOnly), waiting, m.Name, m.Step)
	if m.Step == stepPreparing { // such a machine cannot report a failing step
		line += "; see its console, or journalctl -u muster-prepare there"
	}
	fmt.Fprintln(w.Out, terminal.Masked(line))
}

// describeError formats the machine's last error and the suggested fix.
func (m MachineProgress) describeError() string {
	if m.Advice == "" {
		return "last error: " + m.Error
	}
	return "last error: " + m.Error + "; what to do: " + m.Advice
}

// PrintLine prints a line that redrawing does not erase. On a terminal, the next table appears below the line.
func (w *ProgressDisplay) PrintLine(to io.Writer, line string) {
	w.live.Erase()
	fmt.Fprintln(to, terminal.Masked(line))
}

// drawTable redraws the table. If the terminal has too few lines for all machines, it shows only machines that are not
// Ready.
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
	_ = t.Flush() // a strings.Builder never fails
	if left := len(machines) - len(rows); left > 0 {
		fmt.Fprintf(&text, "and %d more\n", left)
	}
	for _, m := range failing {
		fmt.Fprintf(&text, "%s: %s\n", m.Name, m.describeError())
	}
	w.live.Out, w.live.Size = w.Out, w.Size
	w.live.Draw(text.String())
}

// DescribeUnreadyMachines returns one line for each machine that is not Ready, with its current step and the suggested
// fix.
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
