package plan

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path"
	"slices"
	"strings"

	"muster/internal/base/shell"
	"muster/internal/node"
	"muster/internal/spec"
	"muster/templates"
)

// FetchList names the files that a machine fetches because its boot config has no room for them. Each line has a
// SHA-256, a mode and a path.
const FetchList = etcFolder + "/fetch.list"

// Digest returns the name under which a fetched file is served: its SHA-256.
func Digest(f node.File) string {
	sum := sha256.Sum256(f.Contents)
	return hex.EncodeToString(sum[:])
}

// Fetched returns the files that the machine fetches. There are none unless Fetching made it.
func (m Machine) Fetched() []node.File {
	return slices.DeleteFunc(slices.Clone(m.Config.Files), func(f node.File) bool { return !f.Fetched })
}

// Fetching returns a copy of the machine that fetches Muster's own files from the cluster's folder of served files:
// the scripts, and flannel's manifest. They have no secret, and nothing of the user's files.
//
// muster-prepare.service fetches them, and no unit of its own. So whatever the spec or the image orders before that
// unit, such as the certificate of a proxy or a VPN, counts for the fetch too. muster-modules.service does not wait
// for the fetch, because it may bring up a part of the network, and because the container runtime would then wait for
// the network at every boot. At the first boot its work is done after the fetch.
func (m Machine) Fetching(c *spec.Cluster) Machine {
	scripts := m.Profile.Paths.Scripts.V
	runner, fetcher := path.Join(scripts, "muster.sh"), path.Join(scripts, "fetch-scripts.sh")
	files, list := slices.Clone(m.Config.Files), ""
	for i, f := range files {
		switch {
		case f.Path == ConfFile:
			files[i].Contents = fmt.Appendf(slices.Clip(f.Contents), "FILES_URL=%s\n", shell.Word(c.Spec.Rendezvous.Folder()))
		case f.Template != "" || f.Path == manifests+"/flannel.yaml":
			files[i].Fetched = true
			list += fmt.Sprintf("%s %04o %s\n", Digest(f), f.Mode.Perm(), f.Path)
		}
	}
	m.Config.Files = append(files,
		node.File{Path: fetcher, Mode: 0o755, Contents: templates.FetchScripts(), Template: "scripts/fetch-scripts.sh"},
		node.File{Path: FetchList, Mode: 0o644, Contents: []byte(list)})

	modules := "/bin/bash " + runner + " modules"
	dropIns := map[string]string{
		"muster-modules.service": "ExecStart=\nExecStart=/bin/sh -c '[ ! -e " + templates.Fetched + " ] || exec " + modules + "'\n",
		"muster-prepare.service": "ExecStartPre=/bin/bash " + fetcher + "\nExecStartPre=-" + modules + "\n",
	}
	m.Config.Units = slices.Clone(m.Config.Units)
	for i, u := range m.Config.Units {
		if lines, changed := dropIns[u.Name]; changed {
			m.Config.Units[i].DropIns = append(slices.Clip(u.DropIns),
				node.DropIn{Name: "20-muster-fetch.conf", Contents: "[Service]\n" + lines})
		}
	}
	return m
}

// FetchedPaths returns the digests in the text of a FetchList, by the paths of their files.
func FetchedPaths(list []byte) map[string]string {
	digests := map[string]string{}
	for line := range strings.Lines(string(list)) {
		if words := strings.SplitN(strings.TrimSuffix(line, "\n"), " ", 3); len(words) == 3 {
			digests[words[2]] = words[0]
		}
	}
	return digests
}
