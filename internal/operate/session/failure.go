package session

import (
	"errors"
	"slices"
	"strings"

	"muster/internal/base/terminal"
	"muster/internal/generate/redact"
	"muster/templates"
)

// JobFailure is the error for a job that has ended without completing its change.
type JobFailure struct {
	// Outcome is "undone" if the machine is healthy again after the rollback, and "failed" if it is not.
	Outcome, Step, Log string
	// IsIrreversible is true if the job has started a step that cannot be rolled back.
	IsIrreversible bool
	// ConfirmErr is the reason why gen has not confirmed the job, or nil.
	ConfirmErr error
}

// Summary names the failed step, and describes the resulting state of the machine.
func (f *JobFailure) Summary() string {
	text := "the step " + f.Step + " failed"
	switch {
	case f.Outcome == "failed":
		return text + "; the machine has its old files again, but is not healthy: see journalctl -u muster-apply there"
	case f.Step == "download":
		return text + ", so no machine was changed"
	case f.Outcome == "undone" && !f.IsIrreversible:
		return text + ", and the machine has rolled back the change"
	}
	return text
}

func (f *JobFailure) Error() string {
	text := f.Summary()
	if f.ConfirmErr != nil {
		return text + ": " + WithoutAdvice(f.ConfirmErr)
	}
	for line := range strings.Lines(redact.Text(f.Log)) {
		line = strings.TrimSpace(line)
		text += "\n  | " + terminal.Masked(line[strings.LastIndex(line, "\r")+1:]) // dpkg overwrites its line
	}
	return text
}

// IsRolledBack reports whether err is a JobFailure after which the machine is healthy and unchanged.
func IsRolledBack(err error) bool {
	var failure *JobFailure
	return errors.As(err, &failure) && failure.Outcome == "undone" && !failure.IsIrreversible
}

func hasIrreversibleStep(names []string) bool {
	return slices.ContainsFunc(templates.ApplySteps, func(s templates.JobStep) bool {
		return s.Impact == templates.ImpactIrreversible && slices.Contains(names, s.Name)
	})
}
