package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/base/terminal"
	"muster/internal/generate"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
	"muster/internal/project"
	"muster/internal/provision/vm/local"
	"muster/internal/render"
	"muster/internal/rendezvous/backup"
	"muster/internal/spec"
)

// writer writes the output directory, for gen render, gen serve and gen restore, and reports what it wrote.
type writer struct {
	ui    *printer
	hints *hinter
	files *workspace
}

// write renders into the output folder, and says what it did.
func (wr *writer) write(ctx context.Context) (result *generate.Result, w project.Written, err error) {
	result, err = wr.files.reported(func(problems *problem.List) (_ *generate.Result, err error) {
		w, err = wr.files.project().Write(ctx, problems)
		return wr.files.finished(w.Rendered), err
	})
	wr.files.tellSecrets(w.Secrets)
	if errors.Is(err, context.Canceled) {
		err = fmt.Errorf("interrupted, %s is as it was: %w", wr.files.out, err)
	}
	if err != nil {
		return nil, w, err
	}
	if w.First && wr.files.project().FromVariable() {
		fmt.Fprintf(wr.ui.stderr, "gen: the credentials in %s come from %s, which %s names\n", wr.files.out, wr.files.secretsFile(),
			project.SecretsVariable)
	}
	wr.tellOfFolder(w)
	written := w.Files
	if len(written.Added)+len(written.Changed)+len(written.Removed)+len(written.Modes) == 0 {
		fmt.Fprintf(wr.ui.stderr, "gen: %s is up to date: %s\n", wr.files.out, count(result))
		wr.tellUploads(result, wr.files.out)
		return result, w, nil
	}
	modes := ""
	if n := len(written.Modes); n > 0 {
		modes = fmt.Sprintf(", %d with other permissions", n)
	}
	fmt.Fprintf(wr.ui.stderr, "gen: wrote %s: %s; %s added, %d changed, %d removed%s\n", wr.files.out, count(result),
		number(len(written.Added), "file"), len(written.Changed), len(written.Removed), modes)
	for _, m := range w.Left {
		fmt.Fprintf(wr.ui.stderr, "gen: %s is %s\n", terminal.Escaped(m.Folder), terminal.Escaped(m.Meaning))
	}
	wr.tellUploads(result, wr.files.out)
	return result, w, nil
}

// tellUploads names the files that machines fetch from the user's server. gen cannot know what is there, so each run does.
func (wr *writer) tellUploads(r *generate.Result, folder string) {
	var files []string
	for _, u := range r.Uploads() {
		if layout.IsFetched(u.Path) {
			files = append(files, filepath.Join(folder, u.Path)+" to "+u.URL)
			continue
		}
		// The binary of another release would block real control planes.
		if wr.files.target.chosen == local.Virtual && !layout.HasDigest(u.Path) {
			fmt.Fprintf(wr.ui.stderr, "gen: the virtual control planes download the rendezvous binary from %s, like the real ones. If "+
				"that "+
				"binary is from another release of gen, do not replace it: use a copy of the spec without delivery: url and platform\n",
				u.URL)
			continue
		}
		fmt.Fprintf(wr.ui.stderr, "gen: control planes fetch the rendezvous binary from %s: upload it from %s\n", u.URL,
			filepath.Join(folder, layout.Served))
	}
	if len(files) > 0 {
		fmt.Fprintf(wr.ui.stderr, "gen: %s. Before machines boot, copy these files to your server. Keep the old files there, because "+
			"older boot configs need them:\n  %s\n", r.Fetching(), strings.Join(files, "\n  "))
	}
}

// tellOfFolder says what a write has met in the output folder and around it.
func (wr *writer) tellOfFolder(w project.Written) {
	for _, name := range w.Files.EditedByHand {
		if layout.IsPackaging(name) { // a git repository may leave it out, and the folder then has that of another branch
			continue
		}
		became := "replaced; make the change in the spec instead (files, units, patches)"
		if slices.Contains(w.Files.Removed, name) {
			became = "removed, because the spec no longer generates it"
		}
		fmt.Fprintf(wr.ui.stderr, "gen: %s had been edited manually and was %s\n", filepath.Join(wr.files.out, name), became)
	}
	for _, name := range w.Strangers {
		fmt.Fprintf(wr.ui.stderr, "gen: the spec has no machine for %s, which may contain credentials: delete it, unless you keep your "+
			"own "+
			"files there\n", name)
	}
	if left := w.Leftovers; len(left) > 0 {
		fmt.Fprintf(wr.ui.stderr, "gen: an earlier version of gen was killed while it wrote %s, and left %s, where credentials can be: "+
			"remove that, after a look for files that you saved in %s at the time\n", wr.files.out, strings.Join(left, ", "), wr.files.out)
	}
	if w.Files.Open {
		fmt.Fprintf(wr.ui.stderr, "gen: other users could read the boot configs in %s, which hold secrets: now only you can\n",
			wr.files.out)
	}
	wr.ui.tellUnignored(w.Secrets.Unignored)
}

// writeRestore writes the boot configs that begin a restore, or without a mark those that end it.
func (wr *writer) writeRestore(ctx context.Context, mark *backup.Mark, check func(*generate.Result) error) (*generate.Result, error) {
	result, err := wr.files.reported(func(problems *problem.List) (*generate.Result, error) {
		w, err := wr.files.project().WriteRestore(ctx, mark, check, problems)
		return wr.files.finished(w.Rendered), err
	})
	if err == nil { // control planes that restore have another script
		wr.tellUploads(result, wr.files.out)
	}
	return result, err
}

// documentOf names the file that a machine boots with, and how it gets it.
func (wr *writer) documentOf(r *generate.Result, m plan.Machine) string {
	document, how := layout.Seed, "as an extra disk or CD"
	switch {
	case m.Installation != nil:
		document, how = layout.InstallScript, "as a script to run as root, as docs/installed.md shows"
	case m.Profile.Format.V == render.Ignition:
		document, how = render.IgnitionConfig, ignitionWay(m.Target.Platform.V)
	case m.Config.Pool:
		document, how = render.UserData, "as its user-data"
	case m.Config.UserDataLimit == 0, m.Target.Platform.V == "proxmox": // whose limit is that of a snippet
	case r.Cluster.Spec.Rendezvous.Delivery.V == "media": // only the seed ISO has the rendezvous
	case spec.Platforms[m.Target.Platform.V].NetworkInMetaData:
		how += "; an image with open-vm-tools can instead take " + render.UserData + " as guestinfo.userdata, and " +
			render.MetaData + " as guestinfo.metadata, as docs/hypervisors.md shows"
	case m.Target.Platform.V == "gce":
		document, how = render.UserData, "as its user-data; the image needs cloud-init, which some of Google's images do not include"
	default:
		document, how = render.UserData, "as its user-data"
	}
	return filepath.Join(wr.files.out, m.Folder(), document) + " " + how
}

// ignitionWay says how a machine on a platform gets its Ignition config.
func ignitionWay(platform string) string {
	switch platform {
	case "vsphere":
		return "as guestinfo.ignition.config.data, with the image for VMware, as docs/hypervisors.md shows"
	case "proxmox":
		return "as a snippet of the cloud-init drive, with the image for Proxmox, as docs/hypervisors.md shows"
	}
	return "as its Ignition config"
}
