package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"text/tabwriter"
	"time"
)

// compareDiff prints the CPU time of gen diff next to that of a release. Private inputs cost a second render.
func compareDiff(gen, released, folder string) error {
	if released == "" {
		return errors.New("-released is missing: set it to the gen of a release")
	}
	released, err := filepath.Abs(released)
	if err != nil {
		return err
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "NODES\tPRIVATE INPUTS\tGEN DIFF -FULL\tRELEASE\tGEN/RELEASE")
	for _, nodes := range []int{3, 50} {
		for _, private := range []bool{false, true} {
			times, err := diffTimes([]string{gen, released}, folder, nodes, private)
			if err != nil {
				return err
			}
			fmt.Fprintf(table, "%d\t%t\t%s\t%s\t%.2f\n", nodes, private, seconds(times[0]), seconds(times[1]),
				times[0].Seconds()/times[1].Seconds())
		}
	}
	return table.Flush()
}

// diffTimes returns the median CPU time of each gen. They run in turns, so that other load slows them equally.
func diffTimes(gens []string, folder string, nodes int, private bool) (medians []time.Duration, err error) {
	const runs = 9
	var projects []string
	for _, gen := range gens {
		project, err := os.MkdirTemp(folder, "diff")
		if err != nil {
			return nil, err
		}
		if err := renderAndChange(gen, project, nodes, private); err != nil {
			return nil, err
		}
		projects = append(projects, project)
	}
	times := make([][]time.Duration, len(gens))
	for range runs {
		for i, gen := range gens {
			used, err := command{args: []string{"diff", "-full"}}.run(gen, projects[i])
			if err != nil {
				return nil, err
			}
			times[i] = append(times[i], used.processor)
		}
	}
	for _, all := range times {
		slices.Sort(all)
		medians = append(medians, all[runs/2])
	}
	return medians, nil
}

// renderAndChange creates a git repository with out/, and then changes every machine in the spec.
func renderAndChange(gen, project string, nodes int, private bool) error {
	text := ownSpec(nodes) + "  cloudConfig: [./site.cfg]\n  files: [{path: /etc/agent.conf, source: ./agent.conf}]\n"
	files := map[string]string{"cluster.yaml": text, "site.cfg": "runcmd: [enrol-agent]\n", "agent.conf": "site: a\n"}
	if private {
		files[".gitignore"] = "/site.cfg\n/agent.conf\n"
	}
	for name, contents := range files {
		if err := os.WriteFile(filepath.Join(project, name), []byte(contents), 0o600); err != nil {
			return err
		}
	}
	if _, _, err := timed(exec.Command("git", "init", "--quiet", project)); err != nil {
		return err
	}
	if _, err := render.run(gen, project); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(project, "cluster.yaml"), []byte(text+"  system: {timezone: Asia/Tokyo}\n"), 0o600)
}
