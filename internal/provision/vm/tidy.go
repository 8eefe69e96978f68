package vm

import (
	"io/fs"
	"os"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/base/durable"
	"muster/internal/outdir"
)

// KubeconfigUser is the user in the kubeconfig that gen up writes.
const KubeconfigUser = "local"

// tidy ends the network if no machine runs, and removes the state if none exists. Files of other names stay. People may
// keep their own files in the folder, so the usual names go only if gen up has used it, which machines prove.
func (c *Cluster) tidy(hadMachines bool) error {
	nodes, err := c.Nodes()
	if err != nil || len(c.running(nodes)) > 0 {
		return err
	}
	saved, written := c.saved()
	if !written && !hadMachines {
		_ = os.Remove(c.Folder) // only if it is empty
		return nil
	}
	if err := c.stopNetwork(); err != nil || len(nodes) > 0 {
		return err
	}
	// With a new CA the former kubeconfig stays under such a name.
	own, _ := fs.Glob(os.DirFS(c.Folder), kubeconfigFile+"."+strings.Repeat("[0-9a-f]", 8))
	if !hasOtherEntries(c.Kubeconfig()) {
		own = append(own, kubeconfigFile)
	}
	_ = os.RemoveAll(c.path(machinesFolder, unfinished)) // it has nothing that is still needed
	if saved.Derived || isRendered(c.BootConfigs()) {    // a run that was killed may have left no manifest
		if err := os.RemoveAll(c.BootConfigs()); err != nil {
			return err
		}
	}
	for _, name := range append(own, restoreFile, networkFolder+"/"+networkLog, networkFolder, machinesFolder, clusterFile, ".") {
		_ = os.Remove(c.path(name)) // it may be missing, or have the user's files
	}
	return nil
}

// isRendered reports whether a folder has gen's manifest.
func isRendered(folder string) bool {
	_, err := outdir.Read(folder)
	return err == nil
}

// saved returns cluster.json, and reports whether gen up has written it.
func (c *Cluster) saved() (s state, written bool) {
	err := durable.ReadJSON(c.path(clusterFile), &s)
	return s, err == nil && s.Secrets != "" && s.Subnet.IsValid()
}

// hasOtherEntries reports whether a kubeconfig has more than gen up wrote. Tools add clusters to the file in KUBECONFIG.
func hasOtherEntries(path string) bool {
	var file struct{ Clusters, Users, Contexts []struct{ Name string } }
	text, err := os.ReadFile(path)
	if err != nil || yaml.Unmarshal(text, &file) != nil {
		return true
	}
	for _, entries := range [][]struct{ Name string }{file.Clusters, file.Users, file.Contexts} {
		for _, e := range entries {
			if !strings.HasPrefix(e.Name, KubeconfigUser+"@") {
				return true
			}
		}
	}
	return false
}
