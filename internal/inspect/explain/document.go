package explain

import (
	"bytes"
	"fmt"
	"slices"

	"muster/internal/decode"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
	"muster/internal/render"
	"muster/internal/render/cloudinit"
)

// document explains what a machine boots with. What a document embeds is explained by the files that it carries: they lie
// beside it and say more than its own lines, which are compressed as a rule.
func (e *explainer) document(name string, data []byte) error {
	line := e.out.Line
	switch {
	case name == layout.SeedISO && line > 0:
		return fmt.Errorf("%s is an image and has no lines: explain the files in it, or omit the line number", e.out.File)
	case name == layout.InstallScript && line > 0:
		return fmt.Errorf("%s repackages the boot config: explain a file in %s/, or omit the line number", e.out.File, layout.FilesDir)
	case name == layout.OSDisk:
		e.text(data, line)
		e.explainOSDisk()
		return nil
	case name == render.MetaData || name == render.NetworkConfig:
		e.text(data, line)
	case e.explainSnippetLine(data):
		return nil
	case line > 0 && bytes.HasPrefix(data, []byte(cloudinit.Header)):
		// Its text may be a password.
	default:
		e.listSnippetSources()
		e.carries(name)
		e.out.Notes = append(e.out.Notes, "what it holds is explained by the files that it carries")
		return nil
	}
	return e.trace(data, line, func(m plan.Machine) ([]byte, bool, error) { return encoded(m, name) })
}

func (e *explainer) explainOSDisk() {
	e.out.Notes = append(e.out.Notes, "the settings that select the disk for the OS; the file is only for review")
	if disk := e.machine.Target.Node.Disk; disk.Set {
		e.out.Values = append(e.out.Values, Value{Kind: FromSpec, Where: e.place(disk.At), Value: disk.V})
		return
	}
	decode.Walk(&e.machine.Target.DiskSelector, func(part decode.Part) bool {
		value, isSet := part.Scalar()
		if isSet {
			e.out.Values = append(e.out.Values, Value{Kind: FromSpec, Where: e.place(part.At), Value: fmt.Sprint(value)})
		}
		return true
	})
}

// encoded is a document of a machine.
func encoded(m plan.Machine, name string) (data []byte, there bool, err error) {
	cfg := m.Config.Carried()
	if name != render.UserData {
		cfg.Files = nil // the others hold none of them, and compressing them takes the most time
	}
	butane := render.Butane{Variant: m.Profile.Butane.Variant.V, Version: m.Profile.Butane.Version.V}
	doc, err := render.Encode(m.Profile.Format.V, butane, cfg)
	for _, f := range doc.Files {
		if f.Name == name {
			return f.Data, true, err
		}
	}
	return nil, false, err
}

// carries lists what lies beside or below a document and is in it.
func (e *explainer) carries(name string) {
	for _, f := range e.Tree {
		machine, rest := layout.SplitMachineDir(f.Path)
		path, embedded := layout.PathOnMachine(f.Path)
		if machine != e.out.Machine.Folder || (name == layout.SeedISO) == embedded || rest == name || layout.IsSeedOrInstallScript(f.Path) {
			continue
		}
		if rest == layout.OSDisk {
			continue
		}
		if file, _ := fileOf(e.machine.Config, path); file.Fetched {
			e.out.Notes = append(e.out.Notes, "it has no room for "+path+", which the machine fetches: "+e.fetchedFrom(file))
		} else {
			e.out.Carries = append(e.out.Carries, f.Path)
		}
	}
	slices.Sort(e.out.Carries)
}
