package profiles

import (
	"muster/internal/base/problem"
	"muster/internal/decode"
)

// Runtime is the container runtime. What a profile leaves out is as the runtime's own packages have it.
type Runtime struct {
	decode.At
	// Name chooses what Muster writes for the runtime and how it works with it.
	Name text `yaml:"name" required:"true" alone:"true" enum:"containerd,docker,crio" example:"containerd"`
	// Service is the runtime's systemd unit.
	Service text `yaml:"service" example:"containerd.service"`
	// Program is what an image with packages.preinstalled must have of the runtime: a name in PATH, or a path.
	Program text `yaml:"program" example:"containerd"`
	// Socket is the path of the socket on which the kubelet reaches the runtime. Docker's is that of cri-dockerd.
	Socket text `yaml:"socket" example:"/run/containerd/containerd.sock"`
	// Config is the path of the configuration file that Muster writes, and that the service reads.
	Config text `yaml:"config" example:"/etc/containerd/config.toml"`
	// Needs are further units without which the runtime does not work. As with its service, a spec cannot disable them.
	Needs list[text] `yaml:"needs" example:"[docker.socket, containerd.service]"`
}

// moveRuntimeService reads runtimeService as runtime.service.
func (p *Profile) moveRuntimeService(problems *problem.List) {
	if p.Runtime.Service.Known() && p.RuntimeService.Known() {
		problems.Errorf(p.RuntimeService.At, "keep one of the two", "runtime.service says already which unit the runtime is")
		return
	}
	if p.RuntimeService.Set {
		p.Runtime.Service, p.RuntimeService = p.RuntimeService, text{}
	}
}
