package fake

import (
	"fmt"
	"strings"
)

// This file has the API objects of each kind of Workload.

const customVersion = "example.com/v1"

func apiVersionOf(kind string) string {
	if kind == "Rollout" || kind == "Database" {
		return customVersion
	}
	return "apps/v1"
}

func controllerPath(kind, name string) string {
	return "/apis/" + apiVersionOf(kind) + "/namespaces/default/" + strings.ToLower(kind) + "s/" + name
}

func controlledBy(kind, name string) []object {
	return []object{{"apiVersion": apiVersionOf(kind), "kind": kind, "name": name, "controller": true}}
}

func (w *Workload) hasReplicaSets() bool { return w.Kind == "Deployment" || w.Kind == "Rollout" }

func (w *Workload) replicaSetName(revision int) string { return fmt.Sprint(w.Name, "-r", revision) }

// podMetadata returns the labels and the owner of a new pod.
func (w *Workload) podMetadata(name string, revision int) object {
	labels, owners := object{"workload": w.Name}, controlledBy(w.Kind, w.Name)
	switch {
	case w.hasReplicaSets():
		labels["revision"] = fmt.Sprint(revision)
		owners = controlledBy("ReplicaSet", w.replicaSetName(revision))
	case w.Kind == "StatefulSet":
		labels[PodNameLabel] = name
	}
	return object{"name": name, "uid": fmt.Sprint(w.Name, "#", w.made), "namespace": "default", "labels": labels, "ownerReferences": owners}
}

// PodNameLabel has the name of a StatefulSet's pod.
const PodNameLabel = "statefulset.kubernetes.io/pod-name"

func (c *Cluster) publishOwners(w *Workload) {
	spec := object{"replicas": w.status.wanted, "minReadySeconds": w.MinReadySeconds,
		"selector": object{"matchLabels": object{"workload": w.Name}}}
	switch w.Kind {
	case "Database":
		spec = object{"instances": w.status.wanted, "selector": "a field with another meaning"}
	case "DaemonSet":
		delete(spec, "replicas")
	}
	c.Objects[controllerPath(w.Kind, w.Name)] = object{"spec": spec,
		"metadata": object{"namespace": "default", "name": w.Name, "resourceVersion": fmt.Sprint(w.version), "generation": w.generation},
		"status":   object{"replicas": w.status.replicas, "readyReplicas": w.status.ready, "currentReplicas": w.status.current}}
	if apiVersionOf(w.Kind) == customVersion {
		c.Objects["/apis/"+customVersion] = object{"resources": []object{
			{"name": "rollouts", "kind": "Rollout", "namespaced": true}, {"name": "databases", "kind": "Database", "namespaced": true}}}
	}
	for revision := 0; w.hasReplicaSets() && revision <= w.revision; revision++ {
		name := w.replicaSetName(revision)
		c.Objects[controllerPath("ReplicaSet", name)] = object{
			"metadata": object{"namespace": "default", "name": name, "ownerReferences": controlledBy(w.Kind, w.Name)},
			"spec": object{"replicas": w.replicasOf(revision), "minReadySeconds": w.MinReadySeconds,
				"selector": object{"matchLabels": object{"workload": w.Name, "revision": fmt.Sprint(revision)}}}}
	}
}
