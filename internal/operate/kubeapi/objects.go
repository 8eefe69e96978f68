package kubeapi

import (
	"slices"
	"time"

	"muster/internal/decode"
)

// Metadata is the subset of ObjectMeta that gen reads.
type Metadata struct {
	Name, Namespace, UID, ResourceVersion  string
	CreationTimestamp, DeletionTimestamp   string
	Generation, DeletionGracePeriodSeconds int
	Labels, Annotations                    map[string]string
	OwnerReferences                        []OwnerReference
	ManagedFields                          []struct {
		Manager  string
		FieldsV1 Object
	}
}

// FieldManagers returns the managers that own a field at or below a FieldsV1 path, such as f:spec.
func (m Metadata) FieldManagers(fields ...string) (managers []string) {
	for _, written := range m.ManagedFields {
		if decode.Inside(written.FieldsV1, fields...) != nil {
			managers = append(managers, written.Manager)
		}
	}
	return managers
}

// OwnerReference identifies the owner of an object.
type OwnerReference struct {
	APIVersion, Kind, Name, UID string
	Controller                  bool
}

// Conditions are the status conditions of a Node or a Pod.
type Conditions []Condition

// Condition is one status condition.
type Condition struct {
	Type, Status       string
	Reason, Message    string    `json:",omitempty"`
	LastTransitionTime time.Time `json:",omitzero"`
}

// Has reports whether the named condition has a status.
func (c Conditions) Has(name, status string) bool {
	return slices.ContainsFunc(c, func(one Condition) bool { return one.Type == name && one.Status == status })
}

// Find returns the named condition, or the zero value.
func (c Conditions) Find(name string) Condition {
	for _, one := range c {
		if one.Type == name {
			return one
		}
	}
	return Condition{}
}

// LastTransition returns when the named condition last changed, or the zero time.
func (c Conditions) LastTransition(name string) time.Time { return c.Find(name).LastTransitionTime }

// IsTrue reports whether the named condition has the status True.
func (c Conditions) IsTrue(name string) bool { return c.Has(name, "True") }

// Taint keeps pods off a Node.
type Taint struct {
	Key       string `json:"key"`
	Value     string `json:"value,omitempty"`
	Effect    string `json:"effect"`
	TimeAdded string `json:"timeAdded,omitempty"`
}

// ControlPlaneLabel is the role label that kubeadm sets on control plane Nodes.
const ControlPlaneLabel = "node-role.kubernetes.io/control-plane"

// Node is the subset of a Kubernetes Node that gen reads.
type Node struct {
	Metadata Metadata
	Spec     struct {
		Unschedulable bool
		Taints        []Taint
	}
	Status struct {
		Conditions Conditions
		NodeInfo   struct{ KubeletVersion, ContainerRuntimeVersion, KernelVersion, OSImage, Architecture, BootID, MachineID string }
		Images     []struct{ Names []string }
		Addresses  []struct{ Type, Address string }
		// Capacity and Allocatable map resource names to quantities, such as 8Gi.
		Capacity, Allocatable map[string]string
		VolumesAttached       []struct{ Name string }
	}
}

// IsReady reports whether the Node's Ready condition is true.
func (n Node) IsReady() bool { return n.Status.Conditions.IsTrue("Ready") }

// Pod is the subset of a Kubernetes Pod that drains and health checks read.
type Pod struct {
	Metadata Metadata
	Spec     struct {
		NodeName, RestartPolicy    string
		HostNetwork                bool
		Containers, InitContainers []Container
		Overhead, NodeSelector     map[string]string
		Tolerations                []toleration
		Resources                  struct{ Requests map[string]string }
		Affinity                   struct {
			NodeAffinity    struct{ RequiredDuringSchedulingIgnoredDuringExecution NodeSelector }
			PodAntiAffinity struct{ RequiredDuringSchedulingIgnoredDuringExecution []AffinityTerm }
		}
		Volumes []struct {
			Name                  string
			HostPath              struct{ Path, Type string }
			EmptyDir              *struct{}
			PersistentVolumeClaim struct{ ClaimName string }
		}
	}
	Status struct {
		Phase, Reason, Message, PodIP            string
		Conditions                               Conditions
		InitContainerStatuses, ContainerStatuses []ContainerStatus
	}
}

// AffinityTerm selects the pods that another pod has to run next to, or away from.
type AffinityTerm struct {
	LabelSelector *LabelSelector
	Namespaces    []string
	TopologyKey   string
}

// ContainerStatus is the state of a container, and of its previous run.
type ContainerStatus struct {
	RestartCount     int
	State, LastState struct {
		Waiting    struct{ Reason, Message string }
		Running    struct{ StartedAt time.Time }
		Terminated struct {
			ExitCode              int
			StartedAt, FinishedAt time.Time
		}
	}
}

// Container is the subset of a container spec that gen reads.
type Container struct {
	Name, Image, RestartPolicy   string
	Env                          []struct{ Value string }
	Resources                    struct{ Requests map[string]string }
	Ports                        []ContainerPort
	ReadinessProbe, StartupProbe *struct{}
	VolumeMounts                 []struct {
		Name     string
		ReadOnly bool
	}
}

// ContainerPort is a port that a container declares.
type ContainerPort struct {
	Name     string
	HostPort int
}

// HasPort reports whether a container or sidecar of the pod has a port with this name.
func (p Pod) HasPort(name string) bool {
	return slices.ContainsFunc(slices.Concat(p.Spec.Containers, p.Spec.InitContainers), func(c Container) bool {
		return slices.ContainsFunc(c.Ports, func(port ContainerPort) bool { return port.Name == name })
	})
}

// IsReady reports whether the pod is Ready, and is not being deleted.
func (p Pod) IsReady() bool {
	return p.Status.Conditions.IsTrue("Ready") && p.Metadata.DeletionTimestamp == ""
}

// IsTerminating reports whether the pod is being deleted.
func (p Pod) IsTerminating() bool { return p.Metadata.DeletionTimestamp != "" }

// IsUnschedulable reports whether the scheduler has tried to schedule the pod, and has found no node.
func (p Pod) IsUnschedulable() bool {
	return p.Spec.NodeName == "" && p.Status.Conditions.Has("PodScheduled", "False")
}

// IsFinished reports whether the pod's phase is Succeeded or Failed.
func (p Pod) IsFinished() bool { return p.Status.Phase == "Succeeded" || p.Status.Phase == "Failed" }

// Controller returns the owner that would recreate the pod, or the zero value if the pod has no controller.
func (p Pod) Controller() OwnerReference { return p.Metadata.Controller() }

// Controller returns the owner that manages the object, or the zero value.
func (m Metadata) Controller() OwnerReference {
	for _, owner := range m.OwnerReferences {
		if owner.Controller {
			return owner
		}
	}
	return OwnerReference{}
}

// Path returns the pod's API path.
func (p Pod) Path() string {
	return "/api/v1/namespaces/" + p.Metadata.Namespace + "/pods/" + p.Metadata.Name
}

func (p Pod) String() string { return p.Metadata.Namespace + "/" + p.Metadata.Name }

// ConfigMap is a Kubernetes ConfigMap.
type ConfigMap struct {
	Metadata Metadata
	Data     map[string]string
}

// DaemonSetsPath is the API path that lists the DaemonSets of all namespaces.
const DaemonSetsPath = "/apis/apps/v1/daemonsets"

// DaemonSet is the subset of a Kubernetes DaemonSet that drains and rollout checks read.
type DaemonSet struct {
	Metadata struct {
		Name, Namespace, UID string
		Generation           int
	}
	Spec struct {
		UpdateStrategy struct{ Type string }
		Selector       LabelSelector
	}
	Status struct{ ObservedGeneration, DesiredNumberScheduled, UpdatedNumberScheduled, NumberAvailable int }
}

// IsRolledOut reports whether all pods of the DaemonSet are updated and available.
func (d DaemonSet) IsRolledOut() bool {
	s := d.Status
	return s.ObservedGeneration >= d.Metadata.Generation && min(s.UpdatedNumberScheduled, s.NumberAvailable) >= s.DesiredNumberScheduled
}
