package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/base/terminal"
	"muster/internal/generate"
	"muster/internal/project"
	"muster/internal/spec"
)

// reported calls read, which reads the spec, and prints its problems.
func (ws *workspace) reported(read func(*problem.List) (*generate.Result, error)) (*generate.Result, error) {
	if ws.spec == "" {
		return nil, wrongUsage("no spec is named")
	}
	return ws.report(read, ws.ui.problemsAsJSON())
}

// report calls read, which reads a spec or a profile, and prints its problems.
func (ws *workspace) report(read func(*problem.List) (*generate.Result, error), asJSON bool) (*generate.Result, error) {
	problems := problem.List{Hints: ws.hints.format}
	result, err := read(&problems)
	ws.ui.bar.clear()
	if errors.As(err, new(project.UsageError)) {
		return nil, err
	}
	if errors.Is(err, errProblems) {
		err = nil // they are printed below
	}
	if other := otherEnding(ws.spec); other != "" && errors.Is(err, fs.ErrNotExist) && result == nil {
		err = fmt.Errorf("%w; there is %s", err, other)
	}
	if err != nil && asJSON { // a program that reads JSON does not look at stderr
		problems.Errorf(problem.At{}, "", "%v", err)
	}
	if result != nil { // the spec was read
		ws.noteCluster(result)
	}
	if err := errors.Join(err, ws.print(&problems, result, asJSON)); err != nil {
		return nil, err
	}
	if ws.stopsAt(&problems) {
		return nil, errProblems
	}
	return result, nil
}

// stopsAt reports whether the problems end the command.
func (ws *workspace) stopsAt(problems *problem.List) bool {
	return problems.Failed() || (ws.strict && problems.Count(problem.Warning) > 0)
}

// print writes the problems: as text for people on stderr, as JSON for editors on stdout.
func (ws *workspace) print(problems *problem.List, result *generate.Result, asJSON bool) error {
	found, hidden := ws.project().Printable(problems, result)
	if ws.reportedOnce && !ws.stopsAt(problems) {
		important := slices.DeleteFunc(found, func(p problem.Problem) bool { return !p.Important })
		return problem.Print(ws.ui.details, important, ws.ui.style(nil))
	}
	if asJSON {
		return problem.JSON(ws.ui.stdout, found)
	}
	if len(found) == 0 {
		return nil
	}
	if err := problem.Print(ws.ui.details, found, ws.ui.style(ws.project().Quotable(result))); err != nil {
		return err
	}
	if hidden {
		ws.tellWhyPrivate(result)
		ws.ui.sayf("these messages hide text from private files. To see it, run:\n  %s",
			ws.hints.command("check", "-reveal"))
	}
	if errs, warnings := problems.Count(problem.Error), problems.Count(problem.Warning); errs+warnings > 0 {
		ws.ui.sayf("%s, %s", number(errs, "error"), number(warnings, "warning"))
	}
	return nil
}

func (ws *workspace) tellWhyPrivate(result *generate.Result) {
	for _, reason := range ws.project().WhyPrivate(result) {
		ws.ui.say(terminal.Escaped(reason))
	}
}

// style makes problems quote the lines of the sources, without secrets.
func (ui *printer) style(sources map[string][]byte) problem.Style {
	if !terminal.Is(ui.stderr) {
		return problem.Style{}
	}
	style := problem.Style{Source: map[string][]byte{}, Color: ui.color}
	if ui.size != nil {
		style.Columns, _ = ui.size()
	}
	for name, text := range sources {
		style.Source[name] = spec.Hide(text)
	}
	return style
}

// preview renders the spec in memory, to compare it with the output directory.
func (ws *workspace) preview() (*generate.Result, error) {
	return ws.reported(func(problems *problem.List) (*generate.Result, error) {
		r, err := ws.project().Preview(context.Background(), problems)
		return ws.finished(r), err
	})
}

// checkProfile prints the problems of a profile, without a spec.
func (ws *workspace) checkProfile(name string) (warned bool, err error) {
	_, err = ws.report(func(problems *problem.List) (*generate.Result, error) {
		result, err := generate.CheckProfile(name, ws.proc.stdin, problems)
		warned = problems.Count(problem.Warning) > 0
		return result, err
	}, ws.ui.problemsAsJSON())
	return warned, err
}
