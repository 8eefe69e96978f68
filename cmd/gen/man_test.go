package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
)

var manFolder = flag.String("man", "", "write the man pages to this directory")

// TestManPages: every command has a man page with the flags of its help. make package writes them with -man, and
// SOURCE_DATE_EPOCH for their date.
func TestManPages(t *testing.T) {
	t.Parallel()
	folder := *manFolder
	if folder == "" {
		folder = t.TempDir()
	}
	date := time.Now()
	if seconds, err := strconv.ParseInt(os.Getenv("SOURCE_DATE_EPOCH"), 10, 64); err == nil {
		date = time.Unix(seconds, 0)
	}
	rawDefault := regexp.MustCompile(`=\[\]|\[=|=""`)
	for commands := []*cobra.Command{allCommands()}; len(commands) > 0; commands = commands[1:] {
		c := commands[0]
		page := manPage(c, date.UTC())
		if strings.Count(page, ".TP\n\\fB\\-") != len(visibleFlags(c)) || rawDefault.MatchString(page) {
			t.Errorf("the page of %s does not write flags as the help does:\n%s", c.CommandPath(), page)
		}
		if err := os.WriteFile(filepath.Join(folder, manName(c)+".1"), []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
		commands = append(commands, withManPage(c)...)
	}
}

func withManPage(c *cobra.Command) (subcommands []*cobra.Command) {
	for _, sub := range c.Commands() {
		if !sub.Hidden {
			subcommands = append(subcommands, sub)
		}
	}
	return subcommands
}

func manName(c *cobra.Command) string { return strings.ReplaceAll(c.CommandPath(), " ", "-") }

var roffEscapes = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "~", `\(ti`, "^", `\(ha`)

// roff escapes one line. The zero-width character keeps a leading dot from starting a request.
func roff(line string) string { return `\&` + roffEscapes.Replace(line) }

// manPage converts a command's help into a man page. cobra's generator would print flags with two dashes, and raw
// defaults.
func manPage(c *cobra.Command, date time.Time) string {
	var page strings.Builder
	fmt.Fprintf(&page, ".TH %s 1 %s Muster Muster\n.nh\n.ad l\n", strings.ToUpper(manName(c)), date.Format(time.DateOnly))
	fmt.Fprintf(&page, ".SH NAME\n%s \\- %s\n", manName(c), roffEscapes.Replace(c.Short))
	fmt.Fprintf(&page, ".SH SYNOPSIS\n%s\n.SH DESCRIPTION\n", roff(c.UseLine()))
	for i, paragraph := range strings.Split(wrappedDescription(c), "\n\n") {
		if i > 0 {
			page.WriteString(".PP\n")
		}
		isExample := strings.HasPrefix(paragraph, " ") || strings.HasPrefix(paragraph, "\t")
		if isExample {
			page.WriteString(".nf\n")
		}
		for line := range strings.SplitSeq(paragraph, "\n") {
			page.WriteString(roff(line) + "\n")
		}
		if isExample {
			page.WriteString(".fi\n")
		}
	}
	if len(visibleFlags(c)) > 0 {
		page.WriteString(".SH OPTIONS\n")
	}
	for _, f := range visibleFlags(c) {
		name, value, takesValue := strings.Cut(roffEscapes.Replace(flagSyntax(f)), " ")
		if takesValue {
			value = ` \fI` + value + `\fR`
		}
		fmt.Fprintf(&page, ".TP\n\\fB%s\\fR%s\n%s\n", name, value, roff(flagDescription(f)))
	}
	if c.HasSubCommands() {
		page.WriteString(".SH COMMANDS\n")
	}
	for _, sub := range withManPage(c) {
		fmt.Fprintf(&page, ".TP\n.BR %s (1)\n%s\n", manName(sub), roff(sub.Short))
	}
	if c.HasParent() {
		fmt.Fprintf(&page, ".SH SEE ALSO\n.BR %s (1)\n", manName(c.Parent()))
	}
	return page.String()
}
