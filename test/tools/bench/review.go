package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// reviewTimes are the processor times of a pull request's job, without and with its summary.
type reviewTimes struct{ plain, summary time.Duration }

// compareReview prints the processor time of gen golden -check with and without -against, and how both grow. The
// times include git.
func compareReview(gen, folder string, runs int) error {
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nNODES\tA SOURCE EACH\tGOLDEN -CHECK\tWITH THE SUMMARY\tRATIO (AIM: 2)\tGROWTH OF EACH FROM 100 (AIM: 10)")
	for _, withSources := range []bool{false, true} {
		measured := map[int]reviewTimes{}
		for _, nodes := range []int{2, 100, 1000} {
			times, err := measureReview(gen, folder, nodes, runs, withSources)
			if err != nil {
				return fmt.Errorf("%d nodes: %w", nodes, err)
			}
			measured[nodes] = times
			growth := ""
			if tenth, known := measured[nodes/10]; known {
				growth = fmt.Sprintf("%.1f, %.1f", times.plain.Seconds()/tenth.plain.Seconds(),
					times.summary.Seconds()/tenth.summary.Seconds())
			}
			fmt.Fprintf(os.Stderr, "bench: %d nodes, sources %t: %s and %s\n", nodes, withSources, seconds(times.plain),
				seconds(times.summary))
			fmt.Fprintf(table, "%d\t%t\t%s\t%s\t%.2f\t%s\n", nodes, withSources, seconds(times.plain), seconds(times.summary),
				times.summary.Seconds()/times.plain.Seconds(), growth)
		}
	}
	return table.Flush()
}

// measureReview returns the medians of the runs. The two commands run in turns, so that other load slows them equally.
func measureReview(gen, folder string, nodes, runs int, withSources bool) (reviewTimes, error) {
	project, err := os.MkdirTemp(folder, "review")
	if err != nil {
		return reviewTimes{}, err
	}
	if err := commitPullRequest(gen, project, nodes, withSources); err != nil {
		return reviewTimes{}, err
	}
	var times [2][]time.Duration
	for range runs {
		for i, args := range []string{"golden -check", "golden -check -against HEAD~ -markdown"} {
			used, err := command{args: strings.Fields(args)}.run(gen, project)
			if err != nil {
				return reviewTimes{}, err
			}
			times[i] = append(times[i], used.processor)
		}
	}
	slices.Sort(times[0])
	slices.Sort(times[1])
	return reviewTimes{times[0][runs/2], times[1][runs/2]}, nil
}

// commitPullRequest creates a git repository with two commits of a spec and its golden files. The second commit changes
// every machine, which is the most work for the summary.
func commitPullRequest(gen, project string, nodes int, withSources bool) error {
	text := spec(nodes, 0, nodes)
	if withSources {
		var err error
		if text, err = addSources(project, text); err != nil {
			return err
		}
	}
	text += "  secretsFingerprint: 3f9a:12bc:77d0:e1f4:08c5\n"
	git := func(args ...string) error {
		options := []string{"-C", project, "-c", "user.name=bench", "-c", "user.email=bench@example.com"}
		_, _, err := timed(exec.Command("git", append(options, args...)...))
		return err
	}
	if err := git("init", "--quiet"); err != nil {
		return err
	}
	for _, version := range []string{text, text + "  system: {timezone: Asia/Tokyo}\n"} {
		if err := os.WriteFile(filepath.Join(project, "cluster.yaml"), []byte(version), 0o600); err != nil {
			return err
		}
		if _, err := (command{args: []string{"golden"}}).run(gen, project); err != nil {
			return err
		}
		if err := git("add", "."); err != nil {
			return err
		}
		if err := git("commit", "--quiet", "--message", "Change the spec"); err != nil {
			return err
		}
	}
	return nil
}

// addSources gives each node of a spec a file with its own source.
func addSources(project, text string) (string, error) {
	if err := os.Mkdir(filepath.Join(project, "racks"), 0o700); err != nil {
		return "", err
	}
	lines := slices.Collect(strings.Lines(text))
	for i, line := range lines {
		if !strings.HasPrefix(line, "    - {name:") {
			continue
		}
		source := fmt.Sprintf("racks/%d.txt", i)
		if err := os.WriteFile(filepath.Join(project, source), fmt.Appendf(nil, "rack %d\n", i), 0o600); err != nil {
			return "", err
		}
		lines[i] = strings.TrimSuffix(line, "}\n") + ", files: [{path: /etc/rack, source: ./" + source + "}]}\n"
	}
	return strings.Join(lines, ""), nil
}
