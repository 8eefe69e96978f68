package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
)

// imageLine matches the image of a container in a manifest that gen has written.
var imageLine = regexp.MustCompile(`(?m)^[ -]*image: "?([^"\s]+)"?$`)

// images lists the container images of the CNI plugin, one on a line, so that a worker can pull them while it waits for
// kubeadm init. Any credential will do, and the store is not asked. Charts, values and the spec's own manifests may be
// secret, so they are not read.
func (s *Server) images(request) (any, error) {
	if list, err := os.ReadFile(s.CNIImages); !errors.Is(err, fs.ErrNotExist) {
		return list, err
	}
	manifest, err := os.ReadFile(s.Flannel)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	list := []byte{}
	for _, match := range imageLine.FindAllSubmatch(manifest, -1) {
		list = fmt.Appendf(list, "%s\n", match[1])
	}
	return list, nil
}
