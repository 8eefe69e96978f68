package profiles

import (
	"muster/internal/base/problem"
	"muster/internal/decode"
)

// Runtime is the container runtime. Keys that you leave out get the values that the runtime's own packages use.
type Runtime struct {
	decode.At
	// Name is the runtime's name, which decides how Muster configures and calls it.
	Name text `yaml:"name" required:"true" alone:"true" enum:"containerd,docker,crio" example:"containerd"`
	// Service is the runtime's systemd unit.
	Service text `yaml:"service" example:"containerd.service"`
	// Program is the runtime's binary, as a name in PATH or as a path. With packages.preinstalled, the image must have
	// it.
	Program text `yaml:"program" example:"containerd"`
	// Socket is the path of the runtime's CRI socket. For Docker, this is the socket of cri-dockerd.
	Socket text `yaml:"socket" example:"/run/containerd/containerd.sock"`
	// Config is the path of the configuration file that Muster writes, and that the service reads.
	Config text `yaml:"config" example:"/etc/containerd/config.toml"`
	// Needs are other units that the runtime depends on. A spec can disable neither these units nor the runtime's
	// service.
	Needs list[text] `yaml:"needs" example:"[docker.socket, containerd.service]"`
}

// migrateRuntimeService moves the value of runtimeService to runtime.service. It reports an error if both are set.
func (p *Profile) migrateRuntimeService(problems *problem.List) {
	if p.Runtime.Service.Known() && p.RuntimeService.Known() {
		problems.Errorf(p.RuntimeService.At, "keep one of the two", "runtime.service says already which unit the runtime is")
		return
	}
	if p.RuntimeService.Set {
		p.Runtime.Service, p.RuntimeService = p.RuntimeService, text{}
	}
}
