package rendezvous

import (
	"context"
	"slices"
)

// cachedNodeList is the last list of Node objects that Gone has read.
type cachedNodeList struct {
	objects map[string]NodeMarks
	joined  []string // the names that had joined at that time
}

// FindDeletedNodes returns the names of those records that have joined, and whose Node object no longer exists. It is called for
// each scrape of the metrics, so it lists the Nodes only if their number or the joined names have changed. While the API
// server does not respond, it returns its last result.
func (s *Service) FindDeletedNodes(ctx context.Context, records []Node) map[string]bool {
	var joined []string
	for _, n := range records {
		if n.Closed {
			joined = append(joined, n.Name)
		}
	}
	s.mu.Lock()
	last := s.nodeList
	s.mu.Unlock()
	count, err := s.Cluster.NodeCount(ctx)
	if err == nil && (count != len(last.objects) || !slices.Equal(joined, last.joined)) {
		if objects, err := s.Cluster.Marks(ctx); err == nil {
			last = cachedNodeList{objects, joined}
			s.mu.Lock()
			s.nodeList = last
			s.mu.Unlock()
		}
	}
	gone := map[string]bool{}
	for _, name := range last.joined {
		if _, exists := last.objects[name]; !exists {
			gone[name] = true
		}
	}
	return gone
}
