package plan

import (
	"bytes"
	"encoding/json"
	"path"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
)

// SizeLimitedLogDrivers are the Docker log drivers whose options can limit the log size.
var SizeLimitedLogDrivers = []string{"json-file", "local"}

// planDocker writes daemon.json, and the registries' CAs and credentials.
func (m *machine) planDocker() {
	daemon := map[string]any{
		"exec-opts":      []any{"native.cgroupdriver=systemd"},
		"log-driver":     "json-file",
		"log-opts":       map[string]any{"max-size": "100m"},
		"storage-driver": "overlay2",
	}
	mirrors, insecure := m.runtimeMirrorURLs(m.Docker.RegistryLists), decode.Strings(m.Docker.InsecureRegistries)
	registries := m.configuredRegistries()
	for _, r := range registries {
		mirrors = append(mirrors, r.mirrors...) // validation allows mirrors only for Docker Hub
		if r.insecure {
			insecure = append(insecure, r.name)
		}
	}
	for i, mirror := range mirrors {
		mirrors[i] = strings.TrimSuffix(mirror, "/v2") // Docker appends /v2
	}
	if m.confinesContainers(m.Target) {
		daemon["selinux-enabled"] = true
	}
	if len(mirrors) > 0 {
		daemon["registry-mirrors"] = mirrors
	}
	if len(insecure) > 0 {
		daemon["insecure-registries"] = insecure
	}
	settings, _ := m.Docker.Daemon.V.(map[string]any)
	if driver, _ := settings["log-driver"].(string); driver != "" && !slices.Contains(SizeLimitedLogDrivers, driver) {
		delete(daemon, "log-opts") // Docker does not start with an option that the driver does not know
	}
	merged := m.patchRuntimeConfig("dockerd", daemon, m.Docker.Daemon)
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(merged); err != nil {
		m.problems.Errorf(m.Docker.Daemon.At, "", "daemon.json cannot be written: %v", err)
		return
	}
	m.addText(m.runtime.Config, b.String(), m.Docker.At)
	m.addRegistryCAs("/etc/docker/certs.d", registries)
	m.addDockerLogins(registries)
}

// kubeletAuthFile holds the registry credentials that the kubelet sends to the container runtime with each pull.
const kubeletAuthFile = "/var/lib/kubelet/config.json"

// addDockerLogins writes kubeletAuthFile and makes every Docker client use it, because dockerd stores no credentials.
// kubeadm sends no credentials, so a command pulls its images before kubeadm runs. cri-dockerd pulls the pause image,
// and looks for credentials in its working directory (NewDockerKeyring in core/sandbox_helpers.go of cri-dockerd 0.3).
func (m *machine) addDockerLogins(registries []registry) {
	logins := dockerAuthJSON(registries, dockerAuthKey)
	if logins == nil {
		return
	}
	m.addFile(node.File{Path: kubeletAuthFile, Mode: 0o600, Contents: logins, At: m.Registries.At})
	dir := path.Dir(kubeletAuthFile)
	for _, unit := range m.runtime.services() {
		if strings.HasPrefix(unit, "cri-docker") {
			m.addUnit(node.Unit{Name: unit, DropIns: []node.DropIn{{Name: "10-muster-logins.conf",
				Contents: "[Service]\nWorkingDirectory=" + dir + "\n"}}})
		}
	}
	if m.IsControlPlane() {
		m.commandsBefore = append(m.commandsBefore, "set -o pipefail; kubeadm config images list --config "+InitFile+
			" | xargs -n 1 docker --config "+dir+" pull -q")
	}
}
