package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"

	"muster/internal/base/pick"
	"muster/internal/base/yamltext"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// store changes kubeadm's ConfigMaps, and keeps the cluster's record in step with them.
type store struct {
	*session.Session
	*clusterState
	// recording guards the cluster's record while the machines of a batch work.
	recording sync.Mutex
}

// noteDone takes a piece of a machine's work out of the record.
func (s *store) noteDone(ctx context.Context, work string, m *machine) error {
	s.recording.Lock()
	defer s.recording.Unlock()
	s.record.Awaited[work] = pick.Without(s.record.Awaited[work], []string{m.Name})
	return s.record.Save(ctx, s.API)
}

// rewrite brings the changes between two forms of a configuration into its ConfigMap, whatever else has changed there.
func (s *store) rewrite(ctx context.Context, c *configuration, from, to object) error {
	for {
		live, version, err := c.read(ctx, s.API)
		if err != nil {
			return err
		}
		merged := change.Merge(from, live, to, false)
		if key := "kubernetesVersion"; live[key] != to[key] { // an upgrade that was undone
			merged.Value[key] = to[key]
		} else if len(merged.Changed) == 0 {
			return nil
		}
		text, err := yamltext.Marshal(merged.Value)
		if err != nil {
			return err
		}
		err = s.API.Patch(ctx, kubeapi.KubeSystemPath+"/configmaps/"+c.name, object{"metadata": object{"resourceVersion": version},
			"data": object{c.key: string(text)}})
		if !kubeapi.HasStatusCode(err, http.StatusConflict) {
			return err
		}
	}
}

// withConfiguration does a machine's work for a configuration. The first machine is the trial: the ConfigMap changes
// just before it, and changes back if it fails. If gen is killed meanwhile, the next run finds the trial in the record.
func (s *store) withConfiguration(ctx context.Context, c *configuration, m *machine, do func() error) error {
	s.recording.Lock()
	err := s.beginTrial(ctx, c)
	s.recording.Unlock()
	if err != nil {
		return err
	}
	err = do()
	s.recording.Lock()
	defer s.recording.Unlock()
	var failure *session.JobFailure
	if errors.As(err, &failure) && c.awaitedBefore != nil {
		return errors.Join(err, s.takeBack(ctx, c, m))
	}
	if err != nil {
		return err
	}
	if c.awaitedBefore != nil {
		c.awaitedBefore = nil
		s.record.Given[c.kind] = c.want
		delete(s.record.Trials, c.kind)
	}
	for work, names := range s.record.Awaited {
		if slices.Contains(s.doneWith(c), work) {
			s.record.Awaited[work] = pick.Without(names, []string{m.Name})
		}
	}
	return s.record.Save(ctx, s.API)
}

func (s *store) beginTrial(ctx context.Context, c *configuration) error {
	work := s.workFor(c)
	if c.written || len(work) == 0 {
		return nil
	}
	c.written = true
	if err := s.rewrite(ctx, c, c.live, c.proven); err != nil { // the record has room for one trial
		return err
	}
	c.awaitedBefore = maps.Clone(s.record.Awaited)
	maps.Copy(s.record.Awaited, work)
	s.record.Trials[c.kind] = change.Trial{Before: c.proven, After: c.next.Value}
	s.record.DroppedNames = pick.Without(append(s.record.DroppedNames, certSANs(c.live)...), certSANs(c.next.Value))
	if err := s.record.Save(ctx, s.API); err != nil {
		return err
	}
	return s.rewrite(ctx, c, c.proven, c.next.Value)
}

func (s *store) takeBack(ctx context.Context, c *configuration, m *machine) error {
	if err := s.rewrite(ctx, c, c.next.Value, c.proven); err != nil {
		return fmt.Errorf("the ConfigMap %s still has the change, which the next gen apply rolls back: %w", c.name, err)
	}
	s.Progressf("  the ConfigMap %s is as it was", c.name)
	s.record.Awaited = c.awaitedBefore
	if c == &s.proxy && m.movesProxy { // no job undoes that if gen is killed now
		work := change.LeaveMode(s.proxyMode())
		s.record.Awaited[work] = append(slices.Clone(s.record.Awaited[work]), m.Name)
	}
	delete(s.record.Trials, c.kind)
	return s.record.Save(ctx, s.API)
}
