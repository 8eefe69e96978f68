package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"
)

const benchSnippet = `#cloud-config
write_files:
  - path: /etc/site/part%[1]d.conf
    permissions: "0644"
    content: |
      name = part%[1]d
      server = https://agent%[1]d.example.com
runcmd:
  - [systemctl, try-restart, part%[1]d.service]
`

// compareSnippets prints the time of gen diff next to that of gen render, for a cluster with many snippets and charts.
func compareSnippets(gen, folder string, nodes, snippets int) error {
	files := map[string]string{}
	var names, charts []string
	for i := range snippets {
		name := fmt.Sprintf("part%d.cfg", i)
		files[name] = fmt.Sprintf(benchSnippet, i)
		names = append(names, "./"+name)
		charts = append(charts, fmt.Sprintf(`{name: app%d, chart: "https://example.com/app%[1]d.tgz", sha256: %q, values: {replicas: 2}}`,
			i, strings.Repeat("a", 64)))
	}
	const settings = "%s  charts: [%s]\n  cloudConfig: [%s]\n"
	text := fmt.Sprintf(settings, spec(nodes, 0, nodes), strings.Join(charts, ", "), strings.Join(names, ", "))
	files["cluster.yaml"] = text
	files["setting.yaml"] = text + "  system: {timezone: Asia/Tokyo}\n"
	files["snippet.yaml"] = strings.Replace(text, "./part0.cfg", "./edited.cfg", 1)
	files["edited.cfg"] = files["part0.cfg"] + "  - [echo, edited]\n"
	for name, contents := range files {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(contents), 0o600); err != nil {
			return err
		}
	}

	rendered, err := render.run(gen, folder)
	if err != nil {
		return err
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "\n%d NODES, %d SNIPPETS\tTIME\tRATIO (AIM: 2)\tPROCESSOR\tRATIO\n", nodes, snippets)
	fmt.Fprintf(table, "gen render\t%s\t\t%s\n", seconds(rendered.elapsed), seconds(rendered.processor))
	for _, change := range []string{"setting", "snippet"} {
		used, err := command{args: []string{"diff", "-spec", change + ".yaml", "-secrets", "cluster.secrets"}}.run(gen, folder)
		if err != nil {
			return err
		}
		fmt.Fprintf(table, "gen diff, a changed %s\t%s\t%.2f\t%s\t%.2f\n", change,
			seconds(used.elapsed), used.elapsed.Seconds()/rendered.elapsed.Seconds(),
			seconds(used.processor), used.processor.Seconds()/rendered.processor.Seconds())
	}
	return table.Flush()
}
