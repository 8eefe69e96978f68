package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"muster/internal/base/problem"
	"muster/internal/download"
	"muster/internal/generate"
	"muster/internal/inspect/pin"
)

// pinned is a digest for a spec, as -format json prints it.
type pinned struct {
	File   string `json:"file"`
	Line   int    `json:"line"`
	Column int    `json:"column"`
	Path   string `json:"path"`
	URL    string `json:"url"`
	SHA256 string `json:"sha256,omitempty"`
	// Write is the text for the spec.
	Write string `json:"write,omitempty"`
	Error string `json:"error,omitempty"`
}

func (o *options) pin() *cobra.Command {
	c := &cobra.Command{
		Use:   "pin -spec cluster.yaml",
		Short: "Download each URL of the spec that has no SHA-256, and print the checksums to add",
		Long: `pin downloads each Helm chart, manifest, binary, file and image archive that the spec names by URL without its SHA-256.
It prints the line to add to the spec, with the place of the URL:

  cluster.yaml:12:7: spec.charts[0].sha256: write sha256: 0403a88ae20913d11b10a2467b50087721fea7581736da6b9d3992f5357fe54b

Machines then accept only the file that is there now. Compare the checksum with its publisher's, if there is one.
pin follows no redirect from https to http, and changes no file.`,
		Args: noArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			ctx, stop := untilSignal(c.Context())
			defer stop()
			return o.printPins(ctx)
		},
	}
	o.specFlags(c)
	return c
}

func (o *options) printPins(ctx context.Context) error {
	missing, err := o.missingDigests()
	if err != nil {
		return err
	}
	var urls []string
	for _, m := range missing {
		urls = append(urls, m.URL)
	}
	bar := newProgress(o.stderr)
	fetcher := pin.Usual
	fetcher.Progress = bar.of("files")
	found := fetcher.Digests(ctx, urls)
	bar.clear()
	if ctx.Err() != nil {
		return fmt.Errorf("interrupted: %w", ctx.Err())
	}
	all, failed := []pinned{}, 0
	for _, m := range missing {
		in := o.project().Layers().OriginNextTo(m.At)
		p := pinned{File: in.File, Line: in.At.Line, Column: in.At.Column, Path: in.At.Path, URL: download.Shown(m.URL)}
		if answer := found[m.URL]; answer.Err != nil {
			p.Error = answer.Err.Error()
			failed++
		} else {
			p.SHA256, p.Write = answer.Digest, m.Line(answer.Digest)
		}
		all = append(all, p)
	}
	if err := o.printDigests(all); err != nil {
		return err
	}
	switch {
	case failed > 0:
		return fmt.Errorf("%d of %s could not be fetched", failed, number(len(all), "digest"))
	case len(all) == 0 && o.format == "text":
		fmt.Fprintf(o.stderr, "gen: everything that %s names by URL has its digest\n", o.spec)
	}
	return nil
}

func (o *options) printDigests(all []pinned) error {
	if o.format == "json" {
		return o.encode(all)
	}
	for _, p := range all {
		place := fmt.Sprintf("%s:%d:%d: %s", p.File, p.Line, p.Column, p.Path)
		if p.Error != "" {
			fmt.Fprintf(o.stderr, "gen: %s: %s: %s\n", place, p.URL, p.Error)
			continue
		}
		if _, err := fmt.Fprintf(o.stdout, "%s: write %s\n", place, p.Write); err != nil {
			return err
		}
	}
	return nil
}

// missingDigests reads the spec, and passes over its errors, because a missing digest is one. If none is missing, the errors may be the
// reason, and are printed.
func (o *options) missingDigests() (missing []pin.Missing, err error) {
	var passed problem.List
	_, err = o.aside().reported(func(problems *problem.List) (*generate.Result, error) {
		read, err := o.project().Layers().Read(&passed)
		if err != nil {
			return nil, err
		}
		missing = pin.Of(read)
		if len(missing) == 0 || generate.Unreadable(&passed) {
			for _, p := range passed.Sorted() {
				if p.Severity == problem.Error {
					problems.Add(p)
				}
			}
		}
		return read, nil
	})
	return missing, err
}
