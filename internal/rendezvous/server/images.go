package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
)

// imageLinePattern matches a container image in a manifest that gen has written.
var imageLinePattern = regexp.MustCompile(`(?m)^[ -]*image: "?([^"\s]+)"?$`)

// handleImages lists the CNI plugin's container images, one per line, so that a worker can pull them while it waits
// for kubeadm init. It accepts any valid credential, and does not use the store. It does not read charts, Helm values
// or the spec's manifests, because these may be secret.
func (s *Server) handleImages(request) (any, error) {
	if list, err := os.ReadFile(s.CNIImages); !errors.Is(err, fs.ErrNotExist) {
		return list, err
	}
	manifest, err := os.ReadFile(s.Flannel)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	list := []byte{}
	for _, match := range imageLinePattern.FindAllSubmatch(manifest, -1) {
		list = fmt.Appendf(list, "%s\n", match[1])
	}
	return list, nil
}
