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

// cleanUpUnusedState ends the network if no machine runs, and removes the state if none exists. Files of other names stay. People may
// keep their own files in the folder, so the usual names go only if gen up has used it, which machines prove.
func (c *Cluster) cleanUpUnusedState(hadMachines bool) error {
	nodes, err := c.NodeNames()
	if err != nil || len(c.filterRunning(nodes)) > 0 {
		return err
	}
	saved, written := c.readSavedState()
	if !written && !hadMachines {
		_ = os.Remove(c.Dir) // only if it is empty
		return nil
	}
	if err := c.stopNetwork(); err != nil || len(nodes) > 0 {
		return err
	}
	// With a new CA the former kubeconfig stays under such a name.
	own, _ := fs.Glob(os.DirFS(c.Dir), kubeconfigFile+"."+strings.Repeat("[0-9a-f]", 8))
	if !hasForeignKubeconfigEntries(c.KubeconfigPath()) {
		own = append(own, kubeconfigFile)
	}
	_ = os.RemoveAll(c.path(machinesDir, stagingDir))           // it has nothing that is still needed
	if saved.Derived || hasOutputManifest(c.BootConfigsDir()) { // a run that was killed may have left no manifest
		if err := os.RemoveAll(c.BootConfigsDir()); err != nil {
			return err
		}
	}
	for _, name := range append(own, restoreFile, networkDir+"/"+networkLog, networkDir, machinesDir, clusterFile, ".") {
		_ = os.Remove(c.path(name)) // it may be missing, or have the user's files
	}
	return nil
}

// hasOutputManifest reports whether a folder has gen's manifest.
func hasOutputManifest(dir string) bool {
	_, err := outdir.Read(dir)
	return err == nil
}

// readSavedState returns cluster.json, and reports whether gen up has written it.
func (c *Cluster) readSavedState() (s clusterState, written bool) {
	err := durable.ReadJSON(c.path(clusterFile), &s)
	return s, err == nil && s.Secrets != "" && s.Subnet.IsValid()
}

// hasForeignKubeconfigEntries reports whether a kubeconfig has more than gen up wrote. Tools add clusters to the file in KUBECONFIG.
func hasForeignKubeconfigEntries(path string) bool {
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
