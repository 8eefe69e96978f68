package plan

import (
	"cmp"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/base/yamltext"
	"muster/internal/decode"
	"muster/internal/kube"
	"muster/profiles"
)

// Runtime is the container runtime of a machine. Its fields are those of profiles.Runtime.
type Runtime struct {
	Name, Service, Program, Socket, Config string
	Needs                                  []string
	// Field is the field of the spec for the settings in Config.
	Field string
	// configure writes the configuration. The cgroup driver is systemd, like the kubelet's.
	configure func(*machine)
}

// runtimes has all runtimes that muster implements, with the defaults for what a profile leaves out. Each also has a
// step prepare/runtime-NAME.
var runtimes = []Runtime{
	{Name: "containerd", Service: "containerd.service", Program: "containerd", Socket: "/run/containerd/containerd.sock",
		Config: "/etc/containerd/config.toml", Field: "containerd.config", configure: (*machine).planContainerd},
	{Name: "docker", Service: "docker.service", Program: "docker", Socket: "/var/run/cri-dockerd.sock",
		Config: "/etc/docker/daemon.json", Field: "docker.daemon",
		Needs: []string{"docker.socket", "containerd.service"}, configure: (*machine).planDocker},
	{Name: "crio", Service: "crio.service", Program: "crio", Socket: "/var/run/crio/crio.sock",
		Config: "/etc/crio/crio.conf.d/20-muster.conf", Field: "crio.config", configure: (*machine).planCRIO},
}

// RuntimeOf returns the runtime of a profile.
func RuntimeOf(p *profiles.Profile) Runtime {
	own := p.Runtime
	i := slices.IndexFunc(runtimes, func(r Runtime) bool { return r.Name == own.Name.V })
	r := runtimes[i] // package profiles refuses other names
	r.Service, r.Program = cmp.Or(own.Service.V, r.Service), cmp.Or(own.Program.V, r.Program)
	r.Socket, r.Config = cmp.Or(own.Socket.V, r.Socket), cmp.Or(own.Config.V, r.Config)
	if own.Needs.Set {
		r.Needs = decode.Strings(own.Needs)
	}
	return r
}

// CheckRuntime refuses the service of another runtime. A profile can have it from the profile that it extends.
func CheckRuntime(p *profiles.Profile, problems *problem.List) {
	service := p.Runtime.Service
	if !p.Runtime.Name.Set { // this is reported already
		return
	}
	for _, r := range runtimes {
		if r.Service == service.V && r.Name != p.Runtime.Name.V {
			problems.Errorf(service.At, "use the service of "+p.Runtime.Name.V+", such as "+RuntimeOf(&profiles.Profile{
				Runtime: profiles.Runtime{Name: p.Runtime.Name}}).Service, "%s is %s", service.V, r.Name)
		}
	}
}

// services returns the runtime's services. The kubelet talks to the first one.
func (r Runtime) services() []string {
	return slices.DeleteFunc(append([]string{r.Service}, r.Needs...),
		func(unit string) bool { return !strings.HasSuffix(unit, ".service") })
}

// planRuntime writes the container runtime's configuration, and tells the scripts how they reach the runtime (S11).
func (m *machine) planRuntime() {
	m.conf.set("RUNTIME", m.runtime.Name)
	m.conf.set("RUNTIME_CONFIG", m.runtime.Config)
	m.conf.set("RUNTIME_SERVICE", m.runtime.Service)
	if m.Packages.Preinstalled.V {
		m.conf.set("RUNTIME_PROGRAM", m.runtime.Program)
	}
	m.conf.set("CRI_SOCKET", m.criSocket())
	m.runtime.configure(m)
	if strings.HasPrefix(m.criSocket(), "unix://") {
		m.addCrictlConfig()
	}
}

// addCrictlConfig writes the keys one by one. An encoder would sort them, and so change the document of every
// machine.
func (m *machine) addCrictlConfig() {
	var text []byte
	for _, key := range []string{"runtime-endpoint", "image-endpoint"} {
		line, err := yamltext.Marshal(object{key: m.criSocket()})
		if err != nil {
			m.problems.Errorf(m.Kubernetes.CRISocket.At, "", "crictl.yaml cannot be written: %v", err)
			return
		}
		text = append(text, line...)
	}
	m.addText("/etc/crictl.yaml", string(text), m.Kubernetes.CRISocket.At)
}

func (m *machine) criSocket() string {
	switch {
	case m.Kubernetes.CRISocket.Set && m.version.HasDockershim():
		return m.Kubernetes.CRISocket.V
	case m.Kubernetes.CRISocket.Set:
		return m.version.CRISocket(m.Kubernetes.CRISocket.V)
	case m.runtime.Name == "docker" && m.version.HasDockershim():
		return kube.DockershimSocket
	default:
		return m.version.CRISocket(m.runtime.Socket)
	}
}

func (m *machine) imageRepository() string {
	if r := m.Cluster.Spec.Kubernetes.ImageRepository; r.Set {
		return r.V
	}
	return m.version.DefaultImageRepository()
}
