package kubeconfig

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"gopkg.in/yaml.v3"
)

// loadOtherKubeconfigs returns the other files in KUBECONFIG, if that list includes path. It is as lenient as kubectl:
// a file may be missing or empty, may omit its kind, and only its first YAML document is read.
func loadOtherKubeconfigs(path string) (others []configTree, err error) {
	list := filepath.SplitList(os.Getenv("KUBECONFIG"))
	isOwn := func(listed string) bool { return resolvePath(listed) == resolvePath(path) }
	if !slices.ContainsFunc(list, isOwn) {
		return nil, nil
	}
	for _, listed := range slices.DeleteFunc(list, isOwn) {
		if info, err := os.Stat(listed); errors.Is(err, fs.ErrNotExist) || (err == nil && !info.Mode().IsRegular()) {
			continue
		}
		var root yaml.Node
		text, err := os.ReadFile(listed)
		if err == nil && yaml.Unmarshal(text, &root) != nil {
			err = fmt.Errorf("%s is not YAML", listed) // the parser's error could reveal a private key
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read the names in a file of KUBECONFIG: %w: fix it, or remove it from the list", err)
		}
		if len(root.Content) > 0 && root.Content[0].Kind == yaml.MappingNode {
			others = append(others, configTree{&root})
		}
	}
	return others, nil
}

// resolvePath returns an absolute path without symlinks. The file need not exist.
func resolvePath(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if target, err := filepath.EvalSymlinks(path); err == nil || filepath.Dir(path) == path {
		return target
	}
	return filepath.Join(resolvePath(filepath.Dir(path)), filepath.Base(path))
}
