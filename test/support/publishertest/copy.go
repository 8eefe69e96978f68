package publishertest

import (
	"maps"
	"strings"
)

// Copy serves the file at HOST/PATH, or all files in that folder, at another address too. It follows the redirection of
// pkgs.k8s.io, and reports whether there was a file.
func (p *Publishers) Copy(from, to string) bool {
	from = strings.TrimSuffix(strings.Replace(from, "pkgs.k8s.io/core:/stable:/v1.", KubernetesCDN, 1), "/")
	p.access.Lock()
	files := maps.Clone(p.files)
	p.access.Unlock()
	found := false
	for address, data := range files {
		if address == from || strings.HasPrefix(address, from+"/") {
			p.Put(strings.TrimSuffix(to, "/")+strings.TrimPrefix(address, from), data)
			found = true
		}
	}
	return found
}
