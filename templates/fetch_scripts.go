package templates

import (
	"bytes"
	"io/fs"
	"strings"
)

// FetcherScript returns the script that fetches the other scripts, if a boot config has no room for them.
func FetcherScript() []byte {
	return []byte(StripComments(string(embedded("scripts/fetch-scripts.sh"))))
}

// BundleFetcherScript returns what FetcherScript needs next to it, as fetch-bundle.sh, if there is no folder to fetch from.
func BundleFetcherScript() []byte {
	return []byte(StripComments(string(embedded("scripts/fetch-bundle.sh"))))
}

// FetchDoneFile is a file that exists when FetcherScript has fetched everything.
const FetchDoneFile = "/var/lib/muster/fetched"

// StripComments returns one of Muster's scripts or units without indentation and lines of comment. Each line keeps its
// number, for gen explain.
func StripComments(text string) string {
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

// IsBuiltinUnit reports whether a unit is one of Units.
func IsBuiltinUnit(name string) bool { return units.Lookup(name) != nil }

// AllScripts returns a text from which the scripts of any machine can be cut: muster.sh with all steps, and each script
// that runs by itself.
func AllScripts() ([]byte, error) {
	all, err := Script(Steps)
	if err != nil {
		return nil, err
	}
	all = append(all, RenewCertificatesScript()...)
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
