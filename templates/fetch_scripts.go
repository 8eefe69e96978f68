package templates

import (
	"bytes"
	"io/fs"
	"strings"
)

// FetchScripts returns the script that fetches the other scripts, if a boot config has no room for them.
func FetchScripts() []byte { return []byte(Uncommented(string(embedded("scripts/fetch-scripts.sh")))) }

// FetchBundle returns what FetchScripts needs next to it, as fetch-bundle.sh, if there is no folder to fetch from.
func FetchBundle() []byte { return []byte(Uncommented(string(embedded("scripts/fetch-bundle.sh")))) }

// Fetched is a file that exists when FetchScripts has fetched everything.
const Fetched = "/var/lib/muster/fetched"

// Uncommented returns one of Muster's scripts or units without indentation and lines of comment. Each line keeps its
// number, for gen explain.
func Uncommented(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		line = strings.TrimLeft(line, " ")
		if strings.HasPrefix(line, "# ") {
			line = "\n"
			if out.Len() == 0 { // a text that begins with a blank line would be in base64, which takes more room
				line = "#\n"
			}
		}
		out.WriteString(line)
	}
	return out.String()
}

// IsUnit reports whether a unit is one of Units.
func IsUnit(name string) bool { return units.Lookup(name) != nil }

// AllScripts returns a text from which the scripts of any machine can be cut: muster.sh with all steps, and each script
// that runs by itself.
func AllScripts() ([]byte, error) {
	all, err := Script(Steps)
	if err != nil {
		return nil, err
	}
	all = append(all, RenewCertificates()...)
	err = fs.WalkDir(FS, "scripts", func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		if text := embedded(file); bytes.HasPrefix(text, []byte("#!")) {
			all = append(all, text...)
		}
		return nil
	})
	return all, err
}
