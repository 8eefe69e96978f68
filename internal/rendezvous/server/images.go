package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
)

// imageLinePattern matches the image of a container in a manifest that gen has written.
var imageLinePattern = regexp.MustCompile(`(?m)^[ -]*image: "?([^"\s]+)"?$`)

// handleImages lists the container images of the CNI plugin, one on a line, so that a worker can pull them while it waits for
// kubeadm init. Any credential will do, and the store is not asked. Charts, values and the spec's own manifests may be
// secret, so they are not read.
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
