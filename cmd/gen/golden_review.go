package main

import (
	"errors"
	"fmt"

	"muster/internal/base/problem"
	"muster/internal/base/terminal"
	"muster/internal/inspect/diff"
	"muster/internal/project"
)

const (
	verdictWithoutCheck = "**The check could not be made: see the job's log.**"
	// redactedTextNote ends every summary, because all golden files have redacted text.
	redactedTextNote = "redacted text was not compared, such as passwords and private files; gen diff compares it"
)

// printReview prints the summary of gen golden -against. outcome is the command's error, because a reviewer needs the
// summary also if the check fails.
func (cmd *goldenCommand) printReview(g project.GoldenComparison, problems *problem.List, outcome error) error {
	if cmd.flags.markdown {
		review := diff.Review{Cluster: g.Files.Name, Baseline: cmd.flags.against, Verdict: reviewVerdict(g, outcome), Report: g.Summary}
		printable, _ := cmd.files.project().PrintableProblems(problems, g.Result)
		for _, p := range printable {
			review.Messages = append(review.Messages, p.String())
		}
		if g.Summary != nil {
			review.Messages = append(review.Messages, redactedTextNote)
		}
		return diff.PrintMarkdown(cmd.ui.stdout, review)
	}
	if cmd.ui.resultAsJSON || g.Summary == nil {
		return nil
	}
	title := fmt.Sprintf("cluster %s compared with %s:", g.Files.Name, terminal.Escaped(cmd.flags.against))
	if !g.Summary.Differs() {
		title += " no machine changes"
	}
	if _, err := fmt.Fprintln(cmd.ui.listing, title); err != nil {
		return err
	}
	if err := diff.PrintSummary(cmd.ui.listing, g.Summary, terminal.Colors(cmd.ui.stdout)); err != nil {
		return err
	}
	_, err := fmt.Fprintln(cmd.ui.listing, redactedTextNote)
	return err
}

func reviewVerdict(g project.GoldenComparison, outcome error) string {
	switch {
	case errors.Is(outcome, errGoldenOutdated):
		return "**The check fails: the golden files are out of date.**"
	case outcome != nil && g.HasBreakingChange:
		return "**The check fails: a breaking change is not accepted.**"
	case outcome != nil:
		return "**The check fails because of the messages below.**"
	case g.HasBreakingChange:
		return "**A breaking change is not accepted.**"
	}
	return "The check passes."
}
