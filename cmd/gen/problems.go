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
func (o *options) reported(read func(*problem.List) (*generate.Result, error)) (*generate.Result, error) {
	if o.spec == "" && o.profile == "" {
		return nil, wrongUsage("no spec is named")
	}
	var problems problem.List
	result, err := read(&problems)
	o.bar.clear()
	if errors.As(err, new(project.UsageError)) {
		return nil, err
	}
	if errors.Is(err, errProblems) {
		err = nil // they are printed below
	}
	if other := otherEnding(o.spec); other != "" && errors.Is(err, fs.ErrNotExist) && result == nil {
		err = fmt.Errorf("%w; there is %s", err, other)
	}
	if err != nil && o.problemsAsJSON() { // a program that reads JSON does not look at stderr
		problems.Errorf(problem.At{}, "", "%v", err)
	}
	if result != nil { // the spec was read
		o.noteCluster(result)
	}
	if err := errors.Join(err, o.print(&problems, result)); err != nil {
		return nil, err
	}
	if o.stopsAt(&problems) {
		return nil, errProblems
	}
	return result, nil
}

// stopsAt reports whether the problems end the command.
func (o *options) stopsAt(problems *problem.List) bool {
	return problems.Failed() || (o.strict && problems.Count(problem.Warning) > 0)
}

// print writes the problems: as text for people on stderr, as JSON for editors on stdout.
func (o *options) print(problems *problem.List, result *generate.Result) error {
	found, hidden := o.project().Printable(problems, result)
	if o.reportedOnce && !o.stopsAt(problems) {
		important := slices.DeleteFunc(found, func(p problem.Problem) bool { return !p.Important })
		return problem.Print(o.stderr, important, o.style(nil))
	}
	if o.problemsAsJSON() {
		return problem.JSON(o.stdout, found)
	}
	if len(found) == 0 {
		return nil
	}
	for i, p := range found {
		found[i].Message = o.fittingAdvice(p.Message)
		found[i].Instead = o.fittingAdvice(p.Instead)
	}
	if err := problem.Print(o.stderr, found, o.style(o.project().Quotable(result))); err != nil {
		return err
	}
	if hidden {
		o.tellWhyPrivate(result)
		fmt.Fprintf(o.stderr, "gen: these messages hide text from private files. To see it, run:\n  %s\n", o.command("check", "-reveal"))
	}
	if errs, warnings := problems.Count(problem.Error), problems.Count(problem.Warning); errs+warnings > 0 {
		fmt.Fprintf(o.stderr, "gen: %s, %s\n", number(errs, "error"), number(warnings, "warning"))
	}
	return nil
}

func (o *options) tellWhyPrivate(result *generate.Result) {
	for _, reason := range o.project().WhyPrivate(result) {
		fmt.Fprintln(o.stderr, "gen:", terminal.Escaped(reason))
	}
}

// style makes problems quote the lines of the sources, without secrets.
func (o *options) style(sources map[string][]byte) problem.Style {
	if !terminal.Is(o.stderr) {
		return problem.Style{}
	}
	style := problem.Style{Source: map[string][]byte{}, Color: terminal.Colors(o.stderr)}
	for name, text := range sources {
		style.Source[name] = spec.Hide(text)
	}
	return style
}

// readAside renders for a look at the output folder, for commands whose stdout carries their result.
func (o *options) readAside() (*generate.Result, error) {
	return o.aside().reported(func(problems *problem.List) (*generate.Result, error) {
		r, err := o.project().Preview(context.Background(), problems)
		return o.finished(r), err
	})
}

// aside returns options that print problems as text on stderr, whatever the format.
func (o *options) aside() *options {
	o.project() // the copy shares it, and so what was read from pipes
	aside := *o
	if o.format == "json" {
		aside.format = "text"
	}
	return &aside
}
