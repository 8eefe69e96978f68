package vm

import (
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/spec"
)

// FindPrivateCommands returns a private file that has a command, unit or snippet of the machine, or that is the source
// of a file which one of its commands or units names. It returns "" if there is none. privateSource returns the private
// file that a part of the spec, or the file that it refers to, comes from.
func FindPrivateCommands(t spec.Target, privateSource func(at decode.At, source string) string) string {
	texts := t.Commands.All()
	for _, u := range t.Units.Items {
		if u.Name.V == clockUnitName {
			continue
		}
		texts = append(texts, u.Contents)
		for _, dropIn := range u.DropIns.Items {
			texts = append(texts, dropIn.Contents)
		}
	}
	texts = slices.DeleteFunc(texts, func(text spec.Value[string]) bool { return text.V == "" })
	var files []string
	for _, text := range texts {
		files = append(files, privateSource(text.At, ""))
	}
	for _, s := range slices.Concat(t.CloudConfig.Items, t.Butane.Items) {
		files = append(files, privateSource(s.At, s.Source.V))
	}
	for _, f := range t.Files.Items {
		if slices.ContainsFunc(texts, func(text spec.Value[string]) bool { return strings.Contains(text.V, f.Path.V) }) {
			files = append(files, privateSource(f.Path.At, f.Source.V))
		}
	}
	if i := slices.IndexFunc(files, func(file string) bool { return file != "" }); i >= 0 {
		return files[i]
	}
	return ""
}
