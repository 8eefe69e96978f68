// Package fake is a cluster in memory, for the tests of commands that operate one.
package fake

import (
	"fmt"
	"net/http/httptest"
	"path"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gopkg.in/yaml.v3"

	"muster/internal/decode"
	"muster/internal/generate"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/plan"
)

const (
	system     = "/api/v1/namespaces/kube-system"
	systemApps = "/apis/apps/v1/namespaces/kube-system"
	bindings   = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings"
	// Lease is the path of the lock that commands and the renewal of certificates share.
	Lease = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/muster-renew-certificates"
)

type object = kubeapi.Object

// Cluster is an API server with machines behind it. A pool has one machine, with the pool's name.
type Cluster struct {
	sync.Mutex
	T        testing.TB
	Machines map[string]*Machine
	// Objects are all but the Nodes, by their paths.
	Objects map[string]any
	// Events has a line for each job, cordon, eviction and backup. OnEvent may be nil.
	Events  string
	OnEvent func(string)
	// Public has all that an audit log could have.
	Public      strings.Builder
	Members     []object
	Budget      bool
	revision    int
	BackupError error
	// OnRequest gets each path before it is answered. It may be nil.
	OnRequest func(string)
	// OtherServers are further addresses of the API.
	OtherServers []string
	// InPodNetwork is the status of new pods with an IP address of their own, if they do not run.
	InPodNetwork object
	// OnEviction may answer in place of the API server, as a webhook does. It may be nil.
	OnEviction func(pod string, dryRun bool) (code int, refusal object)
	// ProtectsPodStatus refuses changes of a pod's status, as an admission policy can.
	ProtectsPodStatus bool
	// JobTime is how long a job runs. Requests counts all that gen has sent.
	JobTime  time.Duration
	Requests atomic.Int64
	// ObjectBytes counts what the API has answered itself, and CallBytes what machines have.
	ObjectBytes, CallBytes int
	// StoppedEndpoints lists the pods that could still get requests when their machine was rebooted or removed.
	StoppedEndpoints []string
	crowd            crowd
	// Forgets is true if Public stays empty.
	Forgets bool
	// Together are machines whose jobs go on until each of them has one.
	Together []string
	// Conflicts are fields of each Deployment that other writers have changed, with their managers.
	Conflicts map[string]string
	// Revoked are the names that the rendezvous has revoked, and StoreError its refusal of each change.
	Revoked    []string
	StoreError error
	// These make each Workload lose pods: its controller is refused, as by a quota, the scheduler finds no node,
	// or the controller manager does nothing, so that the controller keeps its old status.
	CreatesNoPods, PlacesNoPods, ControllerHangs bool
	// OnePodPerNode gives each Workload an anti-affinity.
	OnePodPerNode bool
	// OverTLS makes commands connect, and not call the cluster within the process.
	OverTLS bool
	// Transcript may be nil.
	Transcript *Transcript

	run        Run
	server     *httptest.Server
	killed     bool
	clock      clock
	workloads  []*Workload
	services   []*service
	outset     outset
	nodeEvents []nodeEvent
	// planes are the control planes with which the run has begun.
	planes []*Machine
}

func New(t testing.TB, spec *generate.Result) *Cluster {
	c := &Cluster{T: t, Machines: map[string]*Machine{}, Objects: map[string]any{system: object{}, "/metrics": ""},
		run: Run{Second: Second}}
	for _, p := range spec.Machines {
		c.Machines[p.Config.Name] = Boot(t, spec, p)
		if p.Target.IsControlPlane() {
			c.Members = append(c.Members, object{"name": p.Config.Name})
		}
	}
	c.Found(spec)
	c.installAddons(c.Machines[spec.Cluster.ControlPlanes()[0].Name.V], nil)
	return c
}

// Found does what kubeadm init does with the files of the first control plane.
func (c *Cluster) Found(spec *generate.Result) {
	founder := c.Machines[spec.Cluster.ControlPlanes()[0].Name.V]
	founder.Put("/var/lib/muster/init.done", "done")
	for _, one := range []struct{ kind, name, key string }{
		{"ClusterConfiguration", "kubeadm-config", "ClusterConfiguration"},
		{"KubeletConfiguration", "kubelet-config", "kubelet"},
		{"KubeProxyConfiguration", "kube-proxy", "config.conf"},
	} {
		if document := change.FindYAMLDocument([]byte(founder.Files[plan.InitFile].Text), one.kind); document != nil {
			text, err := yaml.Marshal(document)
			Must(c.T, err)
			c.Objects[system+"/configmaps/"+one.name] = object{"data": object{one.key: string(text)}}
		}
	}
}

func (c *Cluster) KubeadmConfig() string {
	return decode.Free{V: c.Objects[system+"/configmaps/kubeadm-config"]}.Text("data", "ClusterConfiguration")
}

func (c *Cluster) SetKubeadmConfig(text string) {
	c.Objects[system+"/configmaps/kubeadm-config"] = object{"data": object{"ClusterConfiguration": text}}
}

func (c *Cluster) AddPod(name, node, controller string) {
	owner := object{"kind": controller, "name": "web", "controller": true}
	if controller == "ReplicaSet" || controller == "StatefulSet" {
		owner["apiVersion"] = "apps/v1"
	}
	c.Objects["/api/v1/namespaces/default/pods/"+name] = object{"spec": object{"nodeName": node},
		"status": object{"conditions": []object{{"type": "Ready", "status": "True"}}},
		"metadata": object{"name": name, "uid": name, "namespace": "default",
			"ownerReferences": []object{owner}}}
}

var AddonPlaces = map[string]string{
	"kube-proxy": systemApps + "/daemonsets/kube-proxy", "coredns": systemApps + "/deployments/coredns"}

// InstallAddons gives the cluster the objects of kube-proxy and CoreDNS, without pods.
func (c *Cluster) InstallAddons(version string) {
	for _, place := range AddonPlaces {
		c.Objects[place] = object{}
	}
	c.writeAddons(version, nil)
}

// upgradeAddons does what kubeadm upgrade does when all API servers have the version.
func (c *Cluster) upgradeAddons(version string) {
	for _, m := range c.Machines {
		if image := m.Answers["image:kube-apiserver"]; image != "" && versionIn(image).String() != version {
			return
		}
	}
	c.writeAddons(version, change.FindYAMLDocument([]byte(c.KubeadmConfig()), "ClusterConfiguration"))
}

func (c *Cluster) writeAddons(version string, configuration object) {
	for _, image := range versionIn(version).ImagesFor(configuration).Everywhere {
		name, _, _ := strings.Cut(path.Base(image), ":")
		if place := AddonPlaces[name]; c.Objects[place] != nil {
			pods := object{"spec": object{"containers": []object{{"name": name, "image": image}}}}
			c.Objects[place] = decode.Patch(c.Objects[place], object{"spec": object{"template": pods}})
		}
	}
}

func (c *Cluster) Note(words ...any) {
	c.Events += fmt.Sprintln(words...)
	if c.OnEvent != nil {
		c.OnEvent(fmt.Sprintln(words...))
	}
}

func (c *Cluster) On(event string, happen func()) {
	c.OnEvent = func(line string) {
		if regexp.MustCompile(event).MatchString(line) {
			c.OnEvent = nil
			happen()
		}
	}
}

func (c *Cluster) AnswerAll(question, answer string) {
	for _, m := range c.Machines {
		m.Answers[question] = answer
	}
}

const DefaultPods = "/api/v1/namespaces/default/pods/"

func (c *Cluster) PatchPod(name string, patch object) {
	c.Objects[DefaultPods+name] = decode.Patch(c.Objects[DefaultPods+name], patch)
}
