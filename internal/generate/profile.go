package generate

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/kube"
	"muster/internal/plan"
	"muster/internal/render"
	"muster/internal/spec"
	"muster/profiles"
)

// CheckProfile reports all problems of a profile: a file, the name of a built-in one, or "-" for standard input. The
// result has its sources. The error is for a profile that cannot be read.
func CheckProfile(name string, stdin *os.File, problems *problem.List) (*Result, error) {
	file, data, err := profiles.Find(name)
	if errors.Is(err, fs.ErrNotExist) {
		file = name
		data, err = readFileOrStdin(name, stdin)
	}
	if reportIfTooLarge(name, err, "name the file of a profile", problems) {
		return &Result{}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("the profile cannot be read: %w", err)
	}
	_, text := readProfile(decode.ReadFile, data, file, problems, (*profiles.Profile).CheckAll)
	if text == nil {
		return &Result{Sources: map[string][]byte{file: data}}, nil
	}
	return &Result{Sources: text.Files}, nil
}

// readProfile reads a profile with those that it extends. It applies the spec's rules to what a spec can say too, and
// the profile's own rules. It returns nil if there is an error.
func readProfile(read decode.ReadFunc, data []byte, file string, problems *problem.List,
	check func(*profiles.Profile, *problem.List)) (*profiles.Profile, *profiles.MergedYAML) {
	var own problem.List
	rules := []func(*profiles.Profile, *problem.List){check, plan.CheckRuntime, checkButane,
		func(p *profiles.Profile, found *problem.List) { spec.ValidateProfile(inSpec(p), found) }}
	text := profiles.ResolveWith(read, data, file, &own)
	var p *profiles.Profile
	if text != nil {
		p = text.Parse(&own, rules...)
	} else {
		profiles.CheckWithoutBase(data, file, &own, rules...)
	}
	for _, found := range own.Sorted() {
		problems.Add(found)
	}
	if own.Failed() {
		return nil, text
	}
	return p, text
}

// checkButane refuses a variant and version of Butane's configuration for which no document can be written.
func checkButane(p *profiles.Profile, problems *problem.List) {
	if !p.Butane.Variant.Set || !p.Butane.Version.Set {
		return
	}
	if message, instead := (render.Butane{Variant: p.Butane.Variant.V, Version: p.Butane.Version.V}).Refusal(); message != "" {
		problems.Errorf(p.Butane.At, instead, "%s", message)
	}
}

// inSpec returns the part of a profile that a spec can say too.
func inSpec(p *profiles.Profile) spec.Spec {
	m := spec.Machine{System: spec.System{Sysctl: p.Sysctl, Modules: p.Modules}}
	for _, r := range p.Packages.Repositories.Items {
		repository := spec.Repository{At: r.At, Name: r.Name, BaseURL: address(r.BaseURL), Suite: r.Suite, Components: r.Components}
		for _, k := range r.GPGKeys.Items {
			repository.GPGKeys.Items = append(repository.GPGKeys.Items,
				spec.GPGKey{At: k.At, URL: address(k.URL), Fingerprint: k.Fingerprint})
		}
		m.Packages.Repositories.Items = append(m.Packages.Repositories.Items, repository)
	}
	for _, f := range p.Files.Items {
		m.Files.Items = append(m.Files.Items, spec.File{At: f.At, Path: f.Path, Mode: f.Mode, Contents: f.Contents})
	}
	if p.Runtime.Config.Set { // which muster writes
		m.Files.Items = append(m.Files.Items, spec.File{At: p.Runtime.At, Path: p.Runtime.Config})
	}
	// systemctl accepts a service without its suffix, but the folder of its drop-ins has the suffix.
	m.Units.Items = append(m.Units.Items, spec.Unit{Name: p.Runtime.Service})
	for _, name := range p.Runtime.Needs.Items {
		m.Units.Items = append(m.Units.Items, spec.Unit{Name: name})
	}
	for _, u := range p.Units.Items {
		unit := spec.Unit{At: u.At, Name: u.Name, Contents: u.Contents, Enabled: u.Enabled}
		if u.Contents.V == "" { // as if it were left out
			unit.Contents = spec.Value[string]{}
		}
		for _, d := range u.DropIns.Items {
			unit.DropIns.Items = append(unit.DropIns.Items, spec.DropIn{At: d.At, Name: d.Name, Contents: d.Contents})
		}
		m.Units.Items = append(m.Units.Items, unit)
	}
	return spec.Spec{Machine: m, Kubernetes: spec.Kubernetes{Registration: spec.Registration{CRISocket: p.Runtime.Socket}}}
}

// address returns a profile's URL as a spec would have it, with a version in its place. It returns nothing for a file
// on the image, which a spec cannot name.
func address(url decode.Value[string]) decode.Value[string] {
	if strings.HasPrefix(url.V, "file:///") {
		return decode.Value[string]{}
	}
	url.V = kube.Version{Major: 1}.Fill(url.V)
	return url
}
