package health

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"muster/internal/base/panics"
)

type objectList[T any] struct{ Items []T }

type metadata struct {
	Name, Namespace, UID                 string
	CreationTimestamp, DeletionTimestamp time.Time
	Labels, Annotations                  map[string]string
	OwnerReferences                      []struct{ Kind, Name string }
	ManagedFields                        []struct{ Time time.Time }
}

type condition struct {
	Type, Status, Reason, Message string
	LastTransitionTime            time.Time
}

type conditions []condition

func (all conditions) find(name string) condition {
	for _, c := range all {
		if c.Type == name {
			return c
		}
	}
	return condition{}
}

func (all conditions) isTrue(name string) bool { return all.find(name).Status == "True" }

type taint struct{ Key, Effect string }

type node struct {
	Metadata metadata
	Spec     struct {
		Unschedulable bool
		PodCIDR       netip.Prefix
		Taints        []taint
	}
	Status struct{ Conditions conditions }
}

func (n node) readySince() time.Time { return n.Status.Conditions.find("Ready").LastTransitionTime }

type lease struct {
	Metadata metadata
	Spec     struct {
		HolderIdentity       string
		RenewTime            time.Time
		LeaseDurationSeconds int
	}
}

type containerStatus struct {
	RestartCount     int
	State, LastState struct {
		Waiting    struct{ Reason string }
		Running    struct{ StartedAt time.Time }
		Terminated struct {
			ExitCode              int
			StartedAt, FinishedAt time.Time
		}
	}
}

type pod struct {
	Metadata metadata
	Spec     struct {
		NodeName, PriorityClassName string
		Containers                  []struct{ Command []string }
	}
	Status struct {
		Phase, PodIP                             string
		StartTime                                time.Time
		Conditions                               conditions
		InitContainerStatuses, ContainerStatuses []containerStatus
	}
}

// endpoints is a Kubernetes Endpoints object. EndpointSlices are not used, because they need Kubernetes 1.21 or later.
type endpoints struct {
	Metadata metadata
	Subsets  []struct{ Addresses []struct{ NodeName string } }
}

// podTable is a pod list in the API's Table format, which kubectl get -o wide prints. It is about a thirtieth of the
// size of the full objects.
type podTable struct {
	ColumnDefinitions []struct{ Name string }
	Rows              []struct{ Cells []any }
}

// systemNamespaces lists the namespaces of Kubernetes components, and of the CNI plugins that Muster installs.
var systemNamespaces = [...]string{"kube-system", "kube-flannel", "calico-system", calicoOperatorNamespace}

const calicoOperatorNamespace = "tigera-operator"

// clusterObjects holds the Kubernetes objects that are read once and shared by all checks.
type clusterObjects struct {
	nodes                    objectList[node]
	nodeLeases, systemLeases objectList[lease]
	systemPods               []pod
	pendingPods              objectList[pod]
	runningPods              podTable
	dns                      endpoints
	apiServices              objectList[apiService]
	mutating, validating     objectList[webhookConfiguration]
}

func (o *clusterObjects) read(ctx context.Context, a apiClient, wanted CheckOptions) error {
	const (
		cached    = "?resourceVersion=0" // read from the watch cache instead of etcd
		leases    = "/apis/coordination.k8s.io/v1/namespaces/"
		admission = "/apis/admissionregistration.k8s.io/v1/"
		inPhase   = "/api/v1/pods" + cached + "&fieldSelector=spec.nodeName%21%3D,status.phase%3D"
	)
	var reading errgroup.Group
	get := func(path, accept string, into any) {
		reading.Go(func() error {
			defer panics.Catch()
			return a.get(ctx, path, accept, into)
		})
	}
	get("/api/v1/nodes"+cached, plainJSON, &o.nodes)
	get(leases+"kube-node-lease/leases", plainJSON, &o.nodeLeases)
	get(leases+"kube-system/leases", plainJSON, &o.systemLeases)
	get(inPhase+"Pending", plainJSON, &o.pendingPods)
	get("/api/v1/namespaces/kube-system/endpoints/kube-dns", plainJSON, &o.dns)
	get(admission+"mutatingwebhookconfigurations", plainJSON, &o.mutating)
	get(admission+"validatingwebhookconfigurations", plainJSON, &o.validating)
	get("/apis/apiregistration.k8s.io/v1/apiservices"+cached, plainJSON, &o.apiServices)
	if wanted.PodSubnet.IsValid() {
		get(inPhase+"Running&includeObject=None", plainJSON+";as=Table;g=meta.k8s.io;v=v1", &o.runningPods)
	}
	var system [len(systemNamespaces)]objectList[pod]
	for i, namespace := range systemNamespaces {
		get("/api/v1/namespaces/"+namespace+"/pods"+cached, plainJSON, &system[i])
	}
	err := reading.Wait()
	for _, pods := range system {
		o.systemPods = append(o.systemPods, pods.Items...)
	}
	slices.SortFunc(o.nodes.Items, func(a, b node) int { return strings.Compare(a.Metadata.Name, b.Metadata.Name) })
	return err
}
