package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/base/problem"
	"muster/internal/base/terminal"
	"muster/internal/download/debian"
	"muster/internal/generate"
	"muster/internal/inspect/online"
	"muster/internal/provision/sitemirror"
	"muster/internal/provision/vm"
	"muster/internal/spec"
)

type mirrorCommand struct {
	*services
	dir, listen              string
	serve, update            bool
	also, publish, upstreams []string
}

func newMirrorCommand(s *services) *cobra.Command {
	cmd := &mirrorCommand{services: s}
	c := &cobra.Command{
		Use:   "mirror [-spec cluster.yaml] [-update] [-also image:NAME] | mirror -serve",
		Short: "Download everything that machines need, and serve it offline",
		Long: `mirror fills a directory with everything that the machines of a spec with mirror: {address: IP} download: packages and
their dependencies, keys, container images, charts, binaries, and the files of gen serve. It resumes after an
interruption, and deletes nothing.

  gen mirror                          # on a computer with internet access
  gen mirror -update                  # adds security updates
  gen mirror -also image:redis:8      # adds an image, now and in later runs

Copy the directory and gen to that address, and serve it there. That needs no root, spec, secrets or internet access.

  gen mirror -serve

Exit codes: 0 success, 1 invalid spec, 2 invalid usage, 3 unavailable downloads, an incomplete copy, or any other failure.`,
		Args:              rejectArguments,
		PersistentPreRunE: cmd.checkFlags,
		RunE:              cmd.run,
	}
	cmd.files.addSpecCommandFlags(c)
	f := c.Flags()
	f.StringVar(&cmd.dir, "dir", "mirror", "the mirror's directory")
	f.BoolVar(&cmd.update, "update", false, "also download the current indexes, keys and image tags")
	f.StringArrayVar(&cmd.also, "also", nil, "add image:NAME or package:NAME; repeat it for several")
	f.StringArrayVar(&cmd.publish, "publish", nil, "download this private image with its login, and serve it without one")
	f.StringArrayVar(&cmd.upstreams, "upstream", nil, "download debian, debian-security or a host's files from URL")
	f.BoolVar(&cmd.serve, "serve", false, "verify the directory, and serve it until you stop gen")
	f.StringVar(&cmd.listen, "listen", "", "with -serve, listen on this HOST:PORT (default: the spec's mirror.address)")
	return c
}

func (cmd *mirrorCommand) checkFlags(c *cobra.Command, _ []string) error {
	if !cmd.serve && cmd.listen != "" {
		return wrongUsage("-listen needs -serve")
	}
	if !cmd.serve {
		return cmd.files.findSpec(c)
	}
	for _, name := range []string{"update", "also", "publish", "upstream", "spec", "secrets", "strict", "json"} {
		if c.Flags().Changed(name) {
			return wrongUsage("-%s is for filling the mirror, so run it without -serve", name)
		}
	}
	return nil
}

func (cmd *mirrorCommand) run(c *cobra.Command, _ []string) error {
	ctx, stop := cancelOnSignal(c.Context())
	defer stop()
	if !cmd.serve {
		return cmd.fill(ctx)
	}
	server := &sitemirror.Server{Dir: cmd.proc.path(cmd.dir), Listen: cmd.listen, Now: cmd.proc.now, Log: cmd.log,
		Progress: cmd.ui.bar.bytes}
	return server.Run(ctx)
}

func (cmd *mirrorCommand) log(text string) {
	cmd.ui.bar.clear()
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i] = terminal.Masked(line)
	}
	cmd.ui.info(strings.Join(lines, "\n"))
}

func (cmd *mirrorCommand) fill(ctx context.Context) error {
	filler, err := cmd.newFiller()
	if err != nil {
		return err
	}
	if err := cmd.prepareDirectory(filler.Dir); err != nil {
		return err
	}
	result, err := cmd.files.readSpecAndReportProblems(func(problems *problem.List) (*generate.Result, error) {
		r, err := cmd.files.project().Check(ctx, problems)
		if (err == nil || errors.Is(err, errProblems)) && r.Result != nil && !r.Cluster.Spec.Mirror.Known() {
			problems.Errorf(r.Cluster.Spec.At, "add mirror: {address: IP}, with the address of the computer that will serve it",
				"the spec has no mirror")
		}
		return r.Result, err
	})
	if err != nil {
		return err
	}
	summary, err := filler.Fill(ctx, result)
	cmd.ui.bar.clear()
	if err != nil {
		return err
	}
	return cmd.printSummary(summary, result)
}

func (cmd *mirrorCommand) newFiller() (sitemirror.Filler, error) {
	checker := newOnlineChecker(cmd.services, online.ThoroughLimits)
	checker.Proxy = http.ProxyFromEnvironment
	checker.Progress = nil
	f := sitemirror.Filler{Dir: cmd.proc.path(cmd.dir), Checker: checker, Update: cmd.update, Also: cmd.also,
		Upstreams: map[string]string{},
		Archive:   debian.Archive{AptDir: debian.AptConfigDir, TemplatePath: debian.AptTemplatePath},
		Progress:  cmd.ui.bar.bytes, Notice: cmd.log}
	for _, written := range cmd.also {
		if kind, name, _ := strings.Cut(written, ":"); name == "" || (kind != "image" && kind != "package") {
			return f, wrongUsage("-also: use image:NAME or package:NAME, not %q", written)
		}
	}
	for _, image := range cmd.publish {
		name, err := sitemirror.RepositoryName(image)
		if err != nil {
			return f, wrongUsage("-publish: %q is not the name of an image", image)
		}
		f.Publish = append(f.Publish, name)
	}
	for _, written := range cmd.upstreams {
		name, address, _ := strings.Cut(written, "=")
		u, err := url.Parse(address)
		if err != nil || (u.Scheme != "https" && u.Scheme != "http") || u.User != nil || u.RawQuery != "" || strings.Contains(name, "/") {
			return f, wrongUsage("-upstream: use NAME=URL with an http or https URL that has no login and no query")
		}
		f.Upstreams[name] = strings.TrimRight(address, "/")
	}
	return f, nil
}

// prepareDirectory creates the directory and the CA certificate, without which the spec is invalid.
func (cmd *mirrorCommand) prepareDirectory(dir string) error {
	read, err := cmd.files.project().Read(&problem.List{})
	if err != nil || !read.Cluster.Spec.Mirror.Known() {
		return nil // the caller reports the spec's problems
	}
	if err := sitemirror.Prepare(dir); err != nil {
		return err
	}
	server := read.Cluster.Spec.Mirror
	caFile := spec.Beside(cmd.files.spec, server.CA.V)
	created, err := sitemirror.EnsureCertificate(dir, caFile, server.Address.V.Parsed)
	if created {
		cmd.ui.infof("created %s; commit it with the spec", caFile)
	}
	return err
}

func (cmd *mirrorCommand) printSummary(summary sitemirror.Summary, result *generate.Result) error {
	for _, notice := range summary.Notices {
		cmd.log(notice)
	}
	report := jsonObject{"directory": cmd.dir, "added": summary.Added, "notices": emptyIfNil(summary.Notices)}
	var table string
	for _, kind := range []online.ItemKind{online.KindPackage, online.KindImage, online.KindFile} {
		count := summary.Kinds[kind]
		report[string(kind)] = count
		table += fmt.Sprintf("\n  %-8s %5d  %9s", kind, count.Items, vm.FormatBytes(count.Bytes))
	}
	cmd.ui.successf("%s has everything for %s:%s", cmd.dir, summarizeNodesAndPools(result), table)
	cmd.ui.infof("added %s (%s), and removed nothing", pluralize(summary.Added.Items, "item"), vm.FormatBytes(summary.Added.Bytes))
	cmd.ui.infof("your workloads' images are in the mirror only if the spec installs them, or you add them with -also image:NAME")
	cmd.ui.infof("copy %s and gen to %s, and run there: gen mirror -serve", cmd.dir, result.Cluster.Spec.Mirror.Address.V.Parsed)
	return cmd.ui.printResult(report)
}
