package rendezvous

import (
	"context"
	"slices"
)

// cachedNodeList is the list of Node objects that FindDeletedNodes read last.
type cachedNodeList struct {
	objects map[string]NodeMarks
	joined  []string // the nodes that had joined when the list was read
}

// FindDeletedNodes returns the names of the nodes that have joined, but whose Node object no longer exists. It runs on
// every metrics scrape, so it lists the Nodes only if their count or the joined names have changed. If the API server
// does not respond, it returns the previous result.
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
