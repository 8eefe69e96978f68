package vm

import (
	"io/fs"
	"os"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/base/durable"
	"muster/internal/outdir"
)

// KubeconfigUser is the user name in the kubeconfig that gen up writes.
const KubeconfigUser = "local"

// cleanUpUnusedState stops the network if no machine is running, and removes gen's files if no machine exists. Users
// may keep their own files in the directory, so it removes only known file names, and only if machines or cluster.json
// prove that gen up has used the directory.
func (c *Cluster) cleanUpUnusedState(hadMachines bool) error {
	nodes, err := c.NodeNames()
	if err != nil || len(c.filterRunning(nodes)) > 0 {
		return err
	}
	saved, written := c.readSavedState()
	if !written && !hadMachines {
		_ = os.Remove(c.Dir) // succeeds only if the directory is empty
		return nil
	}
	if err := c.stopNetwork(); err != nil || len(nodes) > 0 {
		return err
	}
	// When the CA changes, the previous kubeconfig is kept with a suffix of eight hex digits.
	own, _ := fs.Glob(os.DirFS(c.Dir), kubeconfigFile+"."+strings.Repeat("[0-9a-f]", 8))
	if !hasForeignKubeconfigEntries(c.KubeconfigPath()) {
		own = append(own, kubeconfigFile)
	}
	_ = os.RemoveAll(c.path(machinesDir, stagingDir))           // the staging directory holds nothing of value
	if saved.Derived || hasOutputManifest(c.BootConfigsDir()) { // a killed run may not have written the manifest
		if err := os.RemoveAll(c.BootConfigsDir()); err != nil {
			return err
		}
	}
	for _, name := range append(own, restoreFile, networkDir+"/"+networkLog, networkDir, machinesDir, clusterFile, ".") {
		_ = os.Remove(c.path(name)) // the path may be missing, or be a directory with the user's files
	}
	return nil
}

// hasOutputManifest reports whether a directory has the manifest that gen writes with its output.
func hasOutputManifest(dir string) bool {
	_, err := outdir.Read(dir)
	return err == nil
}

// readSavedState reads cluster.json, and reports whether gen up wrote that file.
func (c *Cluster) readSavedState() (s clusterState, written bool) {
	err := durable.ReadJSON(c.path(clusterFile), &s)
	return s, err == nil && s.Secrets != "" && s.Subnet.IsValid()
}

// hasForeignKubeconfigEntries reports whether a kubeconfig has entries that gen up did not write. Other tools add
// clusters to the file that KUBECONFIG names.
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
