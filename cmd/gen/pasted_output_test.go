package main

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
)

var (
	fencedBlock = regexp.MustCompile("(?ms)^( *)```(\\w*)\n(.*?)^ *```$")
	// genOutput matches the lines by which gen's output can be recognized without its command.
	genOutput = regexp.MustCompile(`(?m)^(gen: |\S+:\d+:\d+: )`)
	// A pasted command must match one of these two patterns, so that no new command connects to a page's IP addresses.
	connectingCommand = regexp.MustCompile(`^(sudo|kubectl|rclone) | -online\b|` +
		`\bgen (apply|backup|kubeconfig|pin|remove|reopen|restore|revoke|serve|ssh|status|up)\b`)
	offlineCommand = regexp.MustCompile(`^(cat|find|git (add|commit|init|show)|grep|ls|printf|` +
		`gen (-spec|check|diff|explain|golden|help|image|init|list|profiles|render|secrets|show|version))\b`)
)

const firstSpec = "../../examples/first/cluster.yaml"

// withOwnKey replaces the manual's public SSH key, as the pages tell a reader to.
var withOwnKey = strings.NewReplacer("AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+",
	"AAAAC3NzaC1lZDI1NTE5AAAAIB8Ht8Z3j6yDWPBHQtOp/R9rjWvfMYo3MSA/K6q8D86r")

var firstRenderPages = []string{"../../README.md", "../../docs/start/first-render.md"}

func TestFirstRenderPages(t *testing.T) {
	t.Parallel()
	for _, page := range firstRenderPages {
		if !strings.Contains(readPageFile(t, page), "```yaml\n"+readPageFile(t, firstSpec)+"```") {
			t.Fatalf("%s does not show the spec of make example", page)
		}
		followPage(t, page)
	}
}

// TestPastedOutput compares the output on all other pages with gen.
func TestPastedOutput(t *testing.T) {
	t.Parallel()
	var pages []string
	err := filepath.WalkDir("../../docs/", func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".md" {
			pages = append(pages, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	scenes, err := filepath.Glob("testdata/pages/*.txtar")
	if err != nil {
		t.Fatal(err)
	}
	for _, scene := range scenes {
		name := strings.TrimSuffix(filepath.Base(scene), ".txtar") + ".md"
		if !slices.ContainsFunc(pages, func(page string) bool { return filepath.Base(page) == name }) {
			t.Errorf("%s has no page", scene)
		}
	}
	for _, page := range pages {
		if !slices.Contains(firstRenderPages, page) {
			t.Run(filepath.Base(page), func(t *testing.T) { followPage(t, page) })
		}
	}
}

// followPage does what a reader would, in a directory that starts with the spec of make example. A whole spec on the
// page replaces cluster.yaml, and an indented piece of YAML is appended to it. Each command after "$ " runs if it needs
// no network, and must print the lines that follow it.
func followPage(t *testing.T, page string) {
	t.Helper()
	r := pageReader{t: t, page: page, dir: t.TempDir(), home: t.TempDir(), setups: pageSetups(t, page)}
	spec := filepath.Join(r.dir, "cluster.yaml")
	writeSpec := func(text string) {
		if err := os.WriteFile(spec, []byte(withOwnKey.Replace(text)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	writeSpec(readPageFile(t, firstSpec))
	for _, block := range fencedBlock.FindAllStringSubmatch(readPageFile(t, page), -1) {
		indent, language := block[1], block[2]
		text := strings.ReplaceAll("\n"+block[3], "\n"+indent, "\n")[1:]
		switch {
		case strings.HasPrefix(text, "$ "):
			for _, step := range strings.Split("\n"+text, "\n$ ")[1:] {
				command, pasted, _ := strings.Cut(step, "\n")
				r.compare(command, pasted)
			}
		case language == "yaml" && strings.HasPrefix(text, "apiVersion: muster/v1\n"):
			writeSpec(text)
		case language == "yaml" && strings.HasPrefix(text, "  "):
			writeSpec(readPageFile(t, spec) + text)
		case genOutput.MatchString(text):
			t.Errorf("%s: begin this output with its command, after \"$ \":\n%s", page, text)
		}
	}
	for command := range r.setups {
		t.Errorf("%s does not run %q, which has a setup in testdata/pages", page, command)
	}
}

// pageSetups returns the shell scripts that create what a page only describes, by the command that each precedes. They
// are the files of testdata/pages/PAGE.txtar, and $PAGE has the text of the page.
func pageSetups(t *testing.T, page string) map[string]string {
	t.Helper()
	archive, err := txtar.ParseFile("testdata/pages/" + strings.TrimSuffix(filepath.Base(page), ".md") + ".txtar")
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		t.Fatal(err)
	}
	setups := map[string]string{}
	for _, file := range archive.Files {
		setups[file.Name] = string(file.Data)
	}
	return setups
}

// pageReader runs the commands of one page.
type pageReader struct {
	t               *testing.T
	page, dir, home string
	// setups has the scripts that have not run yet.
	setups map[string]string
}

func (r pageReader) compare(command, pasted string) {
	r.t.Helper()
	if connectingCommand.MatchString(command) {
		return
	}
	if !offlineCommand.MatchString(command) {
		r.t.Fatalf("%s: add %q to offlineCommand or connectingCommand", r.page, command)
	}
	if setup, found := r.setups[command]; found {
		delete(r.setups, command)
		if out, code := r.run(setup); code != 0 {
			r.t.Fatalf("%s: the setup of %q exits with %d:\n%s", r.page, command, code, out)
		}
	}
	wantCode := 0
	if strings.HasPrefix(command, "gen diff") {
		wantCode = 1
	} else if command == "gen golden -check" {
		wantCode = 4
	}
	out, code := r.run(command)
	if code != wantCode {
		r.t.Fatalf("%s: %s exits with %d, want %d:\n%s", r.page, command, code, wantCode, out)
	}
	if !matchesPastedOutput(pasted, out) {
		r.t.Errorf("%s: %s prints:\n%s\nbut the page has:\n%s", r.page, command, out, pasted)
	}
}

func (r pageReader) run(script string) (output string, exitCode int) {
	r.t.Helper()
	shell := exec.Command("sh", "-ec", script)
	shell.Dir = r.dir
	shell.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + r.home, "LC_ALL=C", "PAGE=" + readPageFile(r.t, r.page),
		"GIT_CONFIG_NOSYSTEM=1", "GIT_AUTHOR_NAME=reader", "GIT_COMMITTER_NAME=reader", "EMAIL=you@example.com"}
	out, err := shell.CombinedOutput()
	if shell.ProcessState == nil {
		r.t.Fatal(err)
	}
	return string(out), shell.ProcessState.ExitCode()
}

func readPageFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// matchesPastedOutput ignores the layout of white space, which depends on the terminal. "…" stands for any text.
func matchesPastedOutput(pasted, out string) bool {
	var parts []string
	for part := range strings.SplitSeq(pasted, "…") {
		parts = append(parts, regexp.QuoteMeta(strings.Join(strings.Fields(part), " ")))
	}
	return regexp.MustCompile("^" + strings.Join(parts, ".*") + "$").MatchString(strings.Join(strings.Fields(out), " "))
}
