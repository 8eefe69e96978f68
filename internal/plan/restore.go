package plan

import (
	"net"
	"slices"
	"strings"

	"muster/internal/backup"
	"muster/internal/decode"
	"muster/internal/node"
)

// addonPhase is the part of kubeadm init that installs CoreDNS and kube-proxy. A restore skips it, because it would
// undo what people have changed in them.
const addonPhase = "addon"

// planRestore marks the document of a control plane, so that it waits for the backup.
func (m *machine) planRestore() {
	if m.Restore == nil || !m.IsControlPlane() {
		return
	}
	mark := *m.Restore
	mark.PeerURL = "https://" + net.JoinHostPort(m.localAPIEndpoint()["advertiseAddress"].(string), "2380") // as kubeadm makes it
	m.addJSON(node.File{Path: backup.MarkPath, Mode: 0o644}, mark)
	if !m.version.SkipsPhasesInConfig() {
		m.conf.setList("INIT_FLAGS", []string{"--skip-phases=" + addonPhase})
	}
}

// withRestore lets kubeadm init go on with restored data.
func (m *machine) withRestore(document any, kind string) any {
	if m.Restore == nil || kind != "InitConfiguration" {
		return document
	}
	patch := object{}
	if ignored := m.ignoredChecks(); !slices.ContainsFunc(ignored, func(check string) bool { return strings.EqualFold(check, "all") }) {
		patch["nodeRegistration"] = object{"ignorePreflightErrors": append(ignored, "DirAvailable--var-lib-etcd")}
	}
	if m.version.SkipsPhasesInConfig() {
		skipped, _ := decode.Inside(document, "skipPhases").([]any)
		patch["skipPhases"] = append(slices.Clone(skipped), addonPhase)
	}
	return decode.Patch(document, patch)
}
