package plan

import (
	"net"
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/rendezvous/backup"
)

// kubeadmAddonPhase is the phase of kubeadm init that installs CoreDNS and kube-proxy. A restore skips the phase,
// because it would revert the user's changes to both add-ons. kubeadm then marks both as disabled, and the step
// bootstrap/restored enables them again.
const kubeadmAddonPhase = "addon"

// planRestore adds the restore marker to a control plane's boot config, so that the machine waits for the backup.
func (m *machine) planRestore() {
	if m.Restore == nil || !m.IsControlPlane() {
		return
	}
	mark := *m.Restore
	// Build etcd's peer URL the same way as kubeadm.
	mark.PeerURL = "https://" + net.JoinHostPort(m.localAPIEndpoint()["advertiseAddress"].(string), "2380")
	mark.Encryption.Path = m.encryptionConfigHostPath(mark.Encryption.Flag)
	m.addJSONFile(node.File{Path: backup.RestoreMarkerPath, Mode: 0o644}, mark)
	if !m.version.SkipsPhasesInConfig() {
		m.conf.setList("INIT_FLAGS", []string{"--skip-phases=" + kubeadmAddonPhase})
	}
	if m.version.ProxyInConfig() { // older kubeadm API versions cannot mark add-ons as disabled
		m.conf.setList("KUBEADM_ADDONS", m.restoredAddons())
	}
}

// restoredAddons returns the add-ons that kubeadm would install without a restore.
func (m *machine) restoredAddons() []string {
	byKind := map[any]any{}
	for _, f := range m.config.Files {
		if f.Path == InitFile {
			for _, o := range decode.Objects(f.Contents) {
				byKind[o["kind"]] = o
			}
		}
	}
	skipped := nestedList(byKind["InitConfiguration"], "skipPhases")
	// Drop the last skipped phase, which withRestoreSettings has added.
	return EnabledKubeadmAddons(byKind["ClusterConfiguration"], skipped[:max(len(skipped)-1, 0)])
}

// encryptionFlagPattern matches the API server's encryption-provider-config flag in kubeadm's configuration, a static
// pod or a patch.
var encryptionFlagPattern = regexp.MustCompile(`encryption-provider-config[\s"',:=-]+(?:value["':\s]+)?(/[^\s"',\]}]+)`)

// encryptionConfigHostPath translates a value of encryption-provider-config to the file's path on the machine. It
// returns "" unless one of the machine's files sets the flag to this value.
func (m *machine) encryptionConfigHostPath(flag string) string {
	named := false
	inner := ""
	file := flag
	mount := func(at, from any) {
		mountPath, _ := at.(string)
		hostPath, _ := from.(string)
		mountPath = strings.TrimRight(mountPath, "/")
		if hostPath != "" && len(mountPath) > len(inner) && strings.HasPrefix(flag+"/", mountPath+"/") {
			inner, file = mountPath, path.Join(hostPath, strings.TrimPrefix(flag, mountPath))
		}
	}
	for _, f := range m.config.Files {
		for _, match := range encryptionFlagPattern.FindAllSubmatch(f.Contents, -1) {
			named = named || string(match[1]) == flag
		}
		// kubeadm's API server patches have this prefix.
		if f.Path != InitFile && !strings.HasPrefix(path.Base(f.Path), "kube-apiserver") {
			continue
		}
		for _, o := range decode.Objects(f.Contents) {
			for _, volume := range nestedList(o, "apiServer", "extraVolumes") {
				mount(decode.Inside(volume, "mountPath"), decode.Inside(volume, "hostPath"))
			}
			for _, container := range nestedList(o, "spec", "containers") {
				for _, use := range nestedList(container, "volumeMounts") {
					mount(decode.Inside(use, "mountPath"), volumeMountHostPath(use, nestedList(o, "spec", "volumes")))
				}
			}
		}
	}
	if !named {
		return ""
	}
	return file
}

// volumeMountHostPath returns the host path that a container's volumeMount refers to, or "".
func volumeMountHostPath(use any, volumes []any) string {
	name, _ := decode.Inside(use, "name").(string)
	below, _ := decode.Inside(use, "subPath").(string)
	for _, volume := range volumes {
		if dir, ok := decode.Inside(volume, "hostPath", "path").(string); ok && decode.Inside(volume, "name") == name {
			return path.Join(dir, below)
		}
	}
	return ""
}

func nestedList(document any, keys ...string) []any {
	items, _ := decode.Inside(document, keys...).([]any)
	return items
}

// withRestoreSettings patches InitConfiguration so that kubeadm init accepts the restored etcd data and skips the
// add-ons.
func (m *machine) withRestoreSettings(document any, kind string) any {
	if m.Restore == nil || kind != "InitConfiguration" {
		return document
	}
	patch := object{}
	if ignored := m.ignoredChecks(); !slices.ContainsFunc(ignored, func(check string) bool { return strings.EqualFold(check, "all") }) {
		patch["nodeRegistration"] = object{"ignorePreflightErrors": append(ignored, "DirAvailable--var-lib-etcd")}
	}
	if m.version.SkipsPhasesInConfig() {
		skipped, _ := decode.Inside(document, "skipPhases").([]any)
		patch["skipPhases"] = append(slices.Clone(skipped), kubeadmAddonPhase)
	}
	return decode.Patch(document, patch)
}
