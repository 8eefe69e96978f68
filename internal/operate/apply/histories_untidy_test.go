package apply

import (
	"context"
	"maps"
	"slices"

	"muster/internal/operate/session"
	"muster/internal/rendezvous/health"
)

const untidyPods = "/api/v1/namespaces/untidy/pods/"

// untidy makes a healthy cluster look lived in until tidy is called, and returns the settings of a run in it. Some pods
// have completed or have no node. Others have never worked, and fail again wherever a drain moves them.
func (l *life) untidy() (_ session.Config, tidy func()) {
	if !l.isUntidy {
		return patient, func() {}
	}
	hosts := map[string]string{}
	put := func(name, kind, node, phase string) {
		hosts[name] = node
		l.Objects[untidyPods+name] = object{"spec": object{"nodeName": node}, "status": object{"phase": phase},
			"metadata": object{"name": name, "namespace": "untidy", "uid": name + node,
				"ownerReferences": []object{{"kind": kind, "name": name, "controller": true}}}}
	}
	first := l.now.Workers[0]
	put("completed", "Job", first, "Succeeded")
	put("too-large", "ReplicaSet", "", "Pending")
	put("agent", "DaemonSet", first, "Running")
	put("typo", "ReplicaSet", first, "Pending")
	put("metrics-server", "ReplicaSet", first, "Running")
	l.OnEviction = func(pod string, dryRun bool) (int, object) {
		if dryRun || hosts[pod] == "" {
			return 0, nil
		}
		for _, name := range slices.Sorted(maps.Keys(l.Machines)) {
			if !l.Machines[name].Node.Spec.Unschedulable {
				put(pod, "ReplicaSet", name, "Pending")
			}
		}
		return 201, nil
	}
	config := patient
	config.Findings = func(context.Context) ([]health.Finding, error) {
		l.Lock()
		defer l.Unlock()
		return []health.Finding{
			{Level: health.SeverityBroken, Machine: hosts["metrics-server"], About: "metrics-server", Text: "it is not Ready",
				Movable: true},
			{Level: health.SeverityNote, Machine: hosts["typo"], About: "images", Text: "a pod cannot pull its image"},
		}, nil
	}
	return config, func() {
		l.OnEviction = nil
		for name := range hosts {
			delete(l.Objects, untidyPods+name)
		}
	}
}
