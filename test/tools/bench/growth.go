package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"
)

// command is a command of gen whose growth is measured, by the best of its runs. One that writes has a single run,
// because the next would find its work done.
type command struct {
	args []string
	runs int
}

var (
	render = command{[]string{"render"}, 1}
	// diff finds that every machine has changed since render.
	diff        = command{[]string{"diff", "-spec", "changed.yaml", "-secrets", "cluster.secrets"}, 3}
	allCommands = []command{render, {[]string{"check"}, 3}, diff, {[]string{"golden"}, 1}, {[]string{"image"}, 1}}
)

// usage is what one run has taken.
type usage struct {
	elapsed, processor time.Duration
	kib                int64
}

// growth prints what the commands take for a number of nodes, next to a tenth of them.
func growth(gen, folder string, nodes int, commands []command) error {
	few, err := usages(gen, folder, nodes/10, commands)
	if err != nil {
		return err
	}
	many, err := usages(gen, folder, nodes, commands)
	if err != nil {
		return err
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "\nFROM %d TO %d NODES\tTIME\tRATIO (AIM: 11)\tPROCESSOR\tRATIO\tPEAK MEMORY\tRATIO\n", nodes/10, nodes)
	times := func(a, b time.Duration) string {
		return fmt.Sprintf("%s, %s\t%.1f", seconds(a), seconds(b), b.Seconds()/a.Seconds())
	}
	for i, command := range commands {
		a, b := few[i], many[i]
		fmt.Fprintf(table, "gen %s\t%s\t%s\t%d, %d MiB\t%.1f\n", command.args[0], times(a.elapsed, b.elapsed),
			times(a.processor, b.processor), a.kib>>10, b.kib>>10, float64(b.kib)/float64(a.kib))
	}
	return table.Flush()
}

// ownSpec is a cluster in which each worker has its own MAC address, label, file and package.
func ownSpec(nodes int) string {
	var b strings.Builder
	b.WriteString(spec(3, 0, 3))
	for i := 3; i < nodes; i++ {
		fmt.Fprintf(&b, `    - {name: n%04[1]d, role: worker, address: 10.1.%[2]d.%[3]d, mac: "52:54:00:00:%02[2]x:%02[3]x", `+
			"labels: {rack: r%[1]d}, files: [{path: /opt/f%[1]d, contents: c%[1]d}], packages: {extra: [p%[1]d]}}\n", i, i/250, i%250+1)
	}
	return b.String()
}

// usages returns the best run of each command.
func usages(gen, folder string, nodes int, commands []command) (all []usage, err error) {
	folder, err = os.MkdirTemp(folder, "growth")
	if err != nil {
		return nil, err
	}
	text := ownSpec(nodes)
	for name, text := range map[string]string{"cluster.yaml": text, "changed.yaml": text + "  system: {timezone: Asia/Tokyo}\n"} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			return nil, err
		}
	}
	for _, command := range commands {
		var best usage
		for i := range command.runs {
			used, err := command.run(gen, folder)
			if err != nil {
				return nil, err
			}
			fmt.Fprintf(os.Stderr, "bench: gen %s with %d nodes: %s\n", command.args[0], nodes, seconds(used.elapsed))
			if i == 0 || used.elapsed < best.elapsed {
				best = used
			}
		}
		all = append(all, best)
	}
	return all, nil
}

func (c command) run(gen, folder string) (usage, error) {
	process := exec.Command(gen, c.args...)
	process.Dir = folder
	begin := time.Now()
	said, err := process.CombinedOutput()
	// gen diff exits with 1 both for differences and for a bad spec.
	differs := process.ProcessState.ExitCode() == 1 && strings.Contains(string(said), "the spec changed")
	if err != nil && !differs {
		return usage{}, fmt.Errorf("gen %s: %w: %.2000s", c.args[0], err, said)
	}
	state := process.ProcessState
	used, ok := state.SysUsage().(*syscall.Rusage)
	if !ok {
		return usage{}, errors.New("this system tells no peak memory")
	}
	return usage{time.Since(begin), state.UserTime() + state.SystemTime(), used.Maxrss}, nil
}
