package templates

import (
	"bytes"
	"io/fs"
	"strings"
)

// FetcherScript returns the script that downloads the other scripts if they do not fit into the boot config.
func FetcherScript() []byte {
	return []byte(StripComments(string(embedded("scripts/fetch-scripts.sh"))))
}

// BundleFetcherScript returns fetch-bundle.sh, which FetcherScript needs in the same directory if the cluster has no
// file server to download from.
func BundleFetcherScript() []byte {
	return []byte(StripComments(string(embedded("scripts/fetch-bundle.sh"))))
}

// FetchDoneFile is the marker file that FetcherScript creates once it has downloaded everything.
const FetchDoneFile = "/var/lib/muster/fetched"

// StripComments removes indentation and comment lines from one of Muster's scripts or units. Line numbers are
// preserved for gen explain.
func StripComments(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		line = strings.TrimLeft(line, " ")
		if strings.HasPrefix(line, "# ") {
			line = "\n"
			if out.Len() == 0 { // a text that starts with a blank line would be encoded in base64, which is larger
				line = "#\n"
			}
		}
		out.WriteString(line)
	}
	return out.String()
}

// IsBuiltinUnit reports whether name is one of the systemd units that Units returns.
func IsBuiltinUnit(name string) bool { return units.Lookup(name) != nil }

// AllScripts returns the text from which any machine's scripts can be extracted: muster.sh with all steps, followed by
// each standalone script.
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
