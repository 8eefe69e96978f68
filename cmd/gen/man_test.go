package main

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
)

var manFolder = flag.String("man", "", "write the man pages to this folder")

// TestManPages: every command has a man page. make package writes them with -man, and SOURCE_DATE_EPOCH for their
// date.
func TestManPages(t *testing.T) {
	t.Parallel()
	folder := *manFolder
	if folder == "" {
		folder = t.TempDir()
	}
	root := allCommands()
	root.DisableAutoGenTag = true
	if err := doc.GenManTree(root, &doc.GenManHeader{Section: "1", Source: "Muster", Manual: "Muster"}, folder); err != nil {
		t.Fatal(err)
	}
	var check func(*cobra.Command)
	check = func(c *cobra.Command) {
		file := filepath.Join(folder, strings.ReplaceAll(c.CommandPath(), " ", "-")+".1")
		page, err := os.ReadFile(file)
		if err != nil || !strings.Contains(string(page), c.Short) {
			t.Errorf("%s: %v\n%s", c.CommandPath(), err, page)
		}
		oneDash := strings.ReplaceAll(string(page), `\fB--`, `\fB-`)
		if !strings.Contains(oneDash, `\fB-help`) {
			t.Errorf("%s does not write flags as the docs do:\n%s", file, oneDash)
		}
		if err := os.WriteFile(file, []byte(oneDash), 0o644); err != nil {
			t.Fatal(err)
		}
		for _, sub := range c.Commands() {
			if sub.IsAvailableCommand() {
				check(sub)
			}
		}
	}
	check(root)
}
