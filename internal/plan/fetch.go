package plan

import (
	"bytes"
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

// FetchList is the path of the list of files that a machine downloads because they do not fit into its boot config.
// Each line has a SHA-256, a mode and a path.
const FetchList = etcFolder + "/fetch.list"

// FetchIndex is the path of the index that locates the FetchList files in the ScriptBundle. Only machines that
// download the bundle have an index.
const FetchIndex = etcFolder + "/fetch.index"

// LastResortFetchFiles contain no secrets, and nothing reads them before the first step. They describe the cluster, so
// machines download them only if the boot config would not fit otherwise. The saved space offsets the growth of boot
// configs since the first release that downloaded scripts.
var LastResortFetchFiles = []string{SysctlFile, CAFile, certificateFile}

// FileDigest returns the SHA-256 of a file's contents. Machines download files by this digest.
func FileDigest(f node.File) string {
	sum := sha256.Sum256(f.Contents)
	return hex.EncodeToString(sum[:])
}

// FetchedFiles returns the files that the machine downloads instead of getting them in its boot config. A machine
// fresh from Build has none.
func (m Machine) FetchedFiles() []node.File {
	return slices.DeleteFunc(slices.Clone(m.Config.Files), func(f node.File) bool { return !f.Fetched })
}

// FetchesBundle reports whether the machine extracts its FetchedFiles from the ScriptBundle. No separate file server
// is needed then.
func (m Machine) FetchesBundle() bool { return m.bundle != nil }

// CanFetchBundle reports whether the machine can download the ScriptBundle: a worker from the rendezvous, and a
// control plane from rendezvous.url.
func (m Machine) CanFetchBundle(c *spec.Cluster) bool {
	return !c.Spec.Kubernetes.DryRun.V && (!m.Target.IsControlPlane() || c.Spec.Rendezvous.Delivery.V == "url")
}

// WithFetchFromFilesURL returns a copy of the machine that downloads Muster's scripts and flannel's manifest from the
// cluster's file server. These files contain no secrets and nothing from the user's files. more lists the paths of
// additional files to download. The files are not in an archive, because some images lack tar.
func (m Machine) WithFetchFromFilesURL(c *spec.Cluster, more ...string) Machine {
	m = m.withFetchedFiles(func(f node.File) bool {
		return f.Template != "" || f.Path == manifests+"/flannel.yaml" || slices.Contains(more, f.Path)
	})
	for i, f := range m.Config.Files {
		if f.Path == ConfFile {
			m.Config.Files[i].Contents = fmt.Appendf(slices.Clip(f.Contents), "FILES_URL=%s\n",
				shell.QuoteIfNeeded(c.Spec.Rendezvous.Folder()))
		}
	}
	return m
}

// WithFetchFromBundle returns a copy of the machine that extracts its scripts from the downloaded bundle.
func (m Machine) WithFetchFromBundle(b *ScriptBundle) Machine {
	m = m.withFetchedFiles(func(f node.File) bool { return f.Template != "" && b.byteRanges(f.Contents) != "" })
	m.bundle = b
	index := fmt.Appendf(nil, "%s %d\n", b.digest, len(b.Text))
	for _, f := range m.FetchedFiles() {
		index = fmt.Appendf(index, "%s %s\n", FileDigest(f), b.byteRanges(f.Contents))
	}
	m.Config.Files = append(m.Config.Files,
		node.File{Path: FetchIndex, Mode: 0o644, Contents: index},
		node.File{Path: path.Join(m.Profile.Paths.Scripts.V, "fetch-bundle.sh"), Mode: 0o644, Contents: templates.BundleFetcherScript(),
			Template: "scripts/fetch-bundle.sh"})
	return m
}

// WithSameFetchAs returns a copy of the machine that downloads the same files, from the same source, as another plan
// of that machine.
func (m Machine) WithSameFetchAs(other Machine, c *spec.Cluster) Machine {
	var paths []string
	for _, f := range other.FetchedFiles() {
		paths = append(paths, f.Path)
	}
	switch {
	case other.FetchesBundle():
		return m.WithFetchFromBundle(other.bundle)
	case len(paths) > 0:
		return m.WithFetchFromFilesURL(c, paths...)
	default:
		return m
	}
}

// withFetchedFiles returns a copy of the machine that downloads the selected files. It also strips the comments from
// Muster's units and from ConfFile to save space, and moves the units that are needed only later into a script.
//
// muster-prepare.service does the download, rather than a separate unit. Anything that the spec or the image orders
// before that unit, such as a VPN, is therefore ready for the download. muster-modules.service does not wait for the
// download: it may bring up part of the network, and the container runtime would then wait for the network at every
// boot. At the first boot, the modules are loaded after the download instead.
func (m Machine) withFetchedFiles(fetched func(node.File) bool) Machine {
	scripts := m.Profile.Paths.Scripts.V
	runner, fetcher := path.Join(scripts, "muster.sh"), path.Join(scripts, "fetch-scripts.sh")
	m.Config.Units = slices.Clone(m.Config.Units)
	for i, u := range m.Config.Units {
		if templates.IsBuiltinUnit(u.Name) {
			m.Config.Units[i].Contents = templates.StripComments(u.Contents)
		}
	}
	m, unitWriter := m.withFetchedUnits()
	files, list := slices.Clone(m.Config.Files), ""
	for i, f := range files {
		if f.Path == ConfFile {
			files[i].Contents = bytes.TrimPrefix(f.Contents, []byte(confHeader))
		}
		if fetched(f) && f.Template != templates.MissingNICsTemplate {
			files[i].Fetched = true
			list += fmt.Sprintf("%s %04o %s\n", FileDigest(f), f.Mode.Perm(), f.Path)
		}
	}
	m.Config.Files = append(files,
		node.File{Path: fetcher, Mode: 0o755, Contents: templates.FetcherScript(), Template: "scripts/fetch-scripts.sh"},
		node.File{Path: FetchList, Mode: 0o644, Contents: []byte(list)})

	modules := "/bin/bash " + runner + " modules"
	prepare := "ExecStartPre=/bin/bash " + fetcher + "\n"
	if unitWriter != "" {
		prepare += "ExecStartPre=/bin/bash " + unitWriter + "\n"
	}
	dropIns := map[string]string{
		"muster-modules.service": "ExecStart=\nExecStart=/bin/sh -c '[ ! -e " + templates.FetchDoneFile + " ] || exec " + modules + "'\n",
		"muster-prepare.service": prepare + "ExecStartPre=-" + modules + "\n",
	}
	if m.trusts {
		dropIns["muster-prepare.service"] = updateCATrustLine + dropIns["muster-prepare.service"]
	}
	for i, u := range m.Config.Units {
		if lines, changed := dropIns[u.Name]; changed {
			m.Config.Units[i].DropIns = append(slices.Clip(u.DropIns),
				node.DropIn{Name: "20-muster-fetch.conf", Contents: "[Service]\n" + lines})
		}
	}
	return m
}

// ParseFetchList parses the contents of a FetchList file into a map from file path to digest.
func ParseFetchList(list []byte) map[string]string {
	digests := map[string]string{}
	for line := range strings.Lines(string(list)) {
		if words := strings.SplitN(strings.TrimSuffix(line, "\n"), " ", 3); len(words) == 3 {
			digests[words[2]] = words[0]
		}
	}
	return digests
}
