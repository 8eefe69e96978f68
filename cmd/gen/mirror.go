package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/distribution/reference"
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
	skip, withdraw           []string
}

func newMirrorCommand(s *services) *cobra.Command {
	cmd := &mirrorCommand{services: s}
	c := &cobra.Command{
		Use:   "mirror [-spec cluster.yaml] [-update] [-also image:NAME] | mirror -serve",
		Short: "Download everything that machines need, and serve it offline",
		Long: `mirror fills a directory with everything that the machines of a spec with mirror: {address: IP} download: packages and
their dependencies, keys, container images, charts, binaries, and the files of gen serve. It resumes after an
interruption, verifies the directory, and deletes no intact file unless you pass -withdraw.

  gen mirror                          # on a computer with internet access
  gen mirror -update                  # adds security updates
  gen mirror -also image:redis:8      # adds an image, now and in later runs
  gen mirror -skip NAME               # leaves out an unavailable item
  gen mirror -withdraw image:redis:8  # deletes an item, and forgets its flags

Copy the directory and gen to that address, and serve it there. That needs no root, spec, secrets or internet access.

  gen mirror -serve

Exit codes: 0 success, 1 invalid spec, 2 invalid usage, 3 some downloads are unavailable, or any other failure.`,
		Args:              rejectArguments,
		PersistentPreRunE: cmd.checkFlags,
		RunE:              cmd.run,
	}
	cmd.files.addSpecCommandFlags(c)
	f := c.Flags()
	f.StringVar(&cmd.dir, "dir", "mirror", "the mirror's directory")
	f.BoolVar(&cmd.update, "update", false, "also download the current indexes, keys and image tags")
	f.StringArrayVar(&cmd.also, "also", nil, "add image:NAME or package:NAME; repeat it for several")
	f.StringArrayVar(&cmd.publish, "publish", nil, "serve this private image or URL to the whole network")
	f.StringArrayVar(&cmd.skip, "skip", nil, "leave out this unavailable item; repeat it for several")
	f.StringArrayVar(&cmd.withdraw, "withdraw", nil, "delete image:NAME, package:NAME or a URL; repeat it for several")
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
	for _, name := range []string{"update", "also", "publish", "skip", "withdraw", "upstream", "spec", "secrets", "strict", "json"} {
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
	if err := cmd.prepareDirectory(filler); err != nil {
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
	filler.IsPrivate = cmd.files.project().PrivateValuePredicate()
	summary, err := filler.Fill(ctx, result)
	cmd.ui.bar.clear()
	for _, notice := range summary.Notices {
		cmd.log(notice)
	}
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
		Skip: cmd.skip, Withdraw: cmd.withdraw, Upstreams: map[string]string{},
		Archive:  debian.Archive{AptDir: debian.AptConfigDir, TemplatePath: debian.AptTemplatePath},
		Progress: cmd.ui.bar.bytes, Notice: cmd.log}
	for _, written := range cmd.also {
		if kind, name, _ := strings.Cut(written, ":"); name == "" || (kind != "image" && kind != "package") {
			return f, wrongUsage("-also: use image:NAME or package:NAME, not %q", written)
		}
		if image, isImage := strings.CutPrefix(written, "image:"); isImage && !isImageName(image) {
			return f, wrongUsage("-also: %q is not the name of an image", image)
		}
	}
	if slices.Contains(cmd.skip, "") || slices.Contains(cmd.withdraw, "") {
		return f, wrongUsage("-skip and -withdraw need a name")
	}
	for _, written := range cmd.publish {
		name, err := sitemirror.PublishedName(written)
		if err != nil {
			return f, wrongUsage("-publish: %q is neither the name of an image nor a URL", written)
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

func isImageName(text string) bool {
	_, err := reference.ParseDockerRef(text)
	return err == nil
}

// prepareDirectory creates the directory and the CA certificate, without which the spec is invalid.
func (cmd *mirrorCommand) prepareDirectory(filler sitemirror.Filler) error {
	read, err := cmd.files.project().Read(&problem.List{})
	if err != nil || !read.Cluster.Spec.Mirror.Known() {
		return nil // the caller reports the spec's problems
	}
	if err := sitemirror.Prepare(filler.Dir); err != nil {
		return err
	}
	if err := filler.CheckSharing(read.Cluster); err != nil {
		return err
	}
	server := read.Cluster.Spec.Mirror
	caFile := spec.Beside(cmd.files.spec, server.CA.V)
	created, err := sitemirror.EnsureCertificate(filler.Dir, caFile, server.Address.V.Parsed)
	if created {
		cmd.ui.infof("created %s; commit it with the spec", caFile)
	}
	return err
}

func (cmd *mirrorCommand) printSummary(summary sitemirror.Summary, result *generate.Result) error {
	report := jsonObject{"directory": cmd.dir, "added": summary.Added, "removed": summary.Removed,
		"skipped": emptyIfNil(summary.Skipped), "notices": emptyIfNil(summary.Notices)}
	var table string
	for _, kind := range []online.ItemKind{online.KindPackage, online.KindImage, online.KindFile} {
		count := summary.Kinds[kind]
		report[string(kind)] = count
		table += fmt.Sprintf("\n  %-8s %5d  %9s", kind, count.Items, vm.FormatBytes(count.Bytes))
	}
	var except string
	if len(summary.Skipped) > 0 {
		except = ", except what you have skipped (" + strings.Join(summary.Skipped, ", ") + ")"
	}
	cmd.ui.successf("%s has everything for %s%s:%s", cmd.dir, summarizeNodesAndPools(result), except, table)
	removed := "nothing"
	if summary.Removed.Items > 0 {
		removed = describeCount(summary.Removed)
	}
	cmd.ui.infof("added %s, and removed %s", describeCount(summary.Added), removed)
	cmd.ui.infof("your workloads' images are in the mirror only if the spec installs them, or you add them with -also image:NAME")
	cmd.ui.infof("copy %s and gen to %s, and run there: gen mirror -serve", cmd.dir, result.Cluster.Spec.Mirror.Address.V.Parsed)
	return cmd.ui.printResult(report)
}

func describeCount(count sitemirror.Count) string {
	return pluralize(count.Items, "item") + " (" + vm.FormatBytes(count.Bytes) + ")"
}
