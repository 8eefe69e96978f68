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

// configMapStore updates kubeadm's ConfigMaps, and keeps the cluster's record consistent with them.
type configMapStore struct {
	*session.Session
	*clusterState
	// recordMutex guards the cluster's record while the machines of a batch are updated in parallel.
	recordMutex sync.Mutex
}

// markWorkDone removes a machine from one kind of pending work, and saves the cluster's record.
func (s *configMapStore) markWorkDone(ctx context.Context, work string, m *comparedMachine) error {
	s.recordMutex.Lock()
	defer s.recordMutex.Unlock()
	s.record.PendingWork[work] = pick.Without(s.record.PendingWork[work], []string{m.Name})
	return s.record.Save(ctx, s.API)
}

// mergeIntoConfigMap applies the differences between from and to to a ConfigMap. It preserves any other changes that
// the ConfigMap has.
func (s *configMapStore) mergeIntoConfigMap(ctx context.Context, c *kubeadmConfigMap, from, to object) error {
	for {
		live, version, err := c.read(ctx, s.API)
		if err != nil {
			return err
		}
		merged := change.Merge(from, live, to, false)
		if key := "kubernetesVersion"; live[key] != to[key] { // the version differs after an upgrade was rolled back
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

// runWithNewConfig calls do, which applies a ConfigMap's new contents to one machine. The first machine is a trial:
// the ConfigMap is updated just before that machine changes, and is rolled back if the machine's job fails. If gen is
// killed in between, the next run finds the trial in the cluster's record.
func (s *configMapStore) runWithNewConfig(ctx context.Context, c *kubeadmConfigMap, m *comparedMachine, do func() error) error {
	s.recordMutex.Lock()
	err := s.beginTrial(ctx, c)
	s.recordMutex.Unlock()
	if err != nil {
		return err
	}
	err = do()
	s.recordMutex.Lock()
	defer s.recordMutex.Unlock()
	var failure *session.JobFailure
	if errors.As(err, &failure) && c.pendingBeforeTrial != nil {
		return errors.Join(err, s.rollBackTrial(ctx, c, m))
	}
	if err != nil {
		return err
	}
	if c.pendingBeforeTrial != nil {
		c.pendingBeforeTrial = nil
		s.record.LastApplied[c.kind] = c.want
		delete(s.record.Trials, c.kind)
	}
	for work, names := range s.record.PendingWork {
		if slices.Contains(s.workCompletedBy(c), work) {
			s.record.PendingWork[work] = pick.Without(names, []string{m.Name})
		}
	}
	return s.record.Save(ctx, s.API)
}

func (s *configMapStore) beginTrial(ctx context.Context, c *kubeadmConfigMap) error {
	work := s.workRequiredBy(c)
	if c.written || len(work) == 0 {
		return nil
	}
	c.written = true
	// First roll back an earlier run's trial, because the record holds only one trial per ConfigMap.
	if err := s.mergeIntoConfigMap(ctx, c, c.live, c.confirmed); err != nil {
		return err
	}
	c.pendingBeforeTrial = maps.Clone(s.record.PendingWork)
	maps.Copy(s.record.PendingWork, work)
	s.record.Trials[c.kind] = change.ConfigMapTrial{Before: c.confirmed, After: c.next.Value}
	s.record.DroppedCertSANs = pick.Without(append(s.record.DroppedCertSANs, certSANs(c.live)...), certSANs(c.next.Value))
	if err := s.record.Save(ctx, s.API); err != nil {
		return err
	}
	return s.mergeIntoConfigMap(ctx, c, c.confirmed, c.next.Value)
}

func (s *configMapStore) rollBackTrial(ctx context.Context, c *kubeadmConfigMap, m *comparedMachine) error {
	if err := s.mergeIntoConfigMap(ctx, c, c.next.Value, c.confirmed); err != nil {
		return fmt.Errorf("the ConfigMap %s still has the change, which the next gen apply rolls back: %w", c.name, err)
	}
	s.Progressf("  the ConfigMap %s is as it was", c.name)
	s.record.PendingWork = c.pendingBeforeTrial
	// Record that this kube-proxy must switch back, because no job would roll it back if gen were killed now.
	if c == &s.proxy && m.switchesProxyMode {
		work := change.WorkLeaveProxyMode(s.nextProxyMode())
		s.record.PendingWork[work] = append(slices.Clone(s.record.PendingWork[work]), m.Name)
	}
	delete(s.record.Trials, c.kind)
	return s.record.Save(ctx, s.API)
}
