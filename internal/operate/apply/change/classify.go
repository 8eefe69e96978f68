package change

import (
	"cmp"
	"net/netip"
	"path"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/decode"
	"muster/internal/plan"
)

// effectOf returns what a difference in a part needs. Paths that the profile or the spec chooses come before the table.
func (m *Machine) effectOf(key string) *Effect {
	if m.movesToSnippet(key) {
		return snippets
	}
	if m.destroysVolumeKey(key) {
		return volumeKeys
	}
	if e := m.effectOnMounts(key); e != nil {
		return e
	}
	if e := m.effectOnRuntime(key); e != nil {
		return e
	}
	if key == nameFlag && m.keepsName() {
		return Kubelet
	}
	listed := unknown
	if i := slices.IndexFunc(Effects, func(e *Effect) bool { return e.matches(key) }); i >= 0 {
		listed = Effects[i]
	}
	if listed.Class != Applied && listed != unknown {
		return listed
	}
	if chosen := m.effectOfChosenPath(key); chosen != nil {
		return chosen
	}
	switch {
	case listed == Sources && m.isUsers(key), path.Dir(key) == "/etc/dnf/vars", path.Dir(key) == "/etc/apt/preferences.d":
		return &Effect{Name: Sources.Name, NeededForDownload: true}
	case listed != unknown:
		return listed
	case strings.HasPrefix(key, "unit:") || strings.HasPrefix(key, units):
		return Units
	case path.IsAbs(key) && (m.isUsers(key) || m.Desired[key] == ""):
		return m.effectOfPlainFile(key)
	}
	return unknown
}

const nameFlag = "flag:hostname-override"

// keepsName reports whether the spec only adds or drops the flag with the name that the kubelet gets anyway.
func (m *Machine) keepsName() bool {
	return m.LastApplied[nameFlag]+m.Desired[nameFlag] == "--hostname-override="+m.Plan.Config.Hostname
}

func (m *Machine) effectOfChosenPath(key string) *Effect {
	switch {
	case key == "var:NO_PROXY" && m.bypassesTheSame(), key == m.LiveConf.Text("IPVS_SCRIPT") && !m.isUsers(key):
		return own
	case key == m.program:
		return program
	case key == m.Plan.Profile.Paths.KubeletEnvironment.V:
		return Kubelet
	case key == m.Conf.Text("TIME_CONFIG") || key == m.LiveConf.Text("TIME_CONFIG"),
		slices.Contains(decode.Strings(m.Plan.Profile.Time.Rivals), strings.TrimPrefix(key, "unit:")):
		return Clock
	case !path.IsAbs(key):
		return nil
	case m.isKey(key):
		return keys
	case slices.Contains([]string{ownPatches, m.Desired["patches"], m.LastApplied["patches"]}, path.Dir(key)):
		return m.effectOfPatch(path.Base(key))
	case m.Desired[key] != "" && len(m.Readers(key)) > 0: // a file goes only when no component needs it any more
		return ControlPlane
	case m.Files[key].Template != "", isLink(m.Desired[key]) && !m.isUsers(key):
		return own
	}
	return nil
}

// bypassesTheSame reports whether NO_PROXY only gains or loses nodes in networks that it has anyway. The control plane
// reaches nodes by their IP addresses, so it need not restart for each new one.
func (m *Machine) bypassesTheSame() bool {
	was := strings.Split(strings.Join(Items(m.LastApplied["var:NO_PROXY"]), ""), ",")
	is := strings.Split(m.Conf.Text("NO_PROXY"), ",")
	changed := pick.Without(append(pick.Without(was, is), pick.Without(is, was)...),
		append(m.LiveConf.List("NODES"), m.Conf.List("NODES")...))
	for _, entry := range is {
		network, _ := netip.ParsePrefix(entry) // for a name it contains nothing
		changed = slices.DeleteFunc(changed, func(text string) bool {
			address, err := netip.ParseAddr(text)
			return err == nil && network.Contains(address)
		})
	}
	return len(changed) == 0
}

func (m *Machine) effectOfPatch(name string) *Effect {
	switch {
	case strings.HasPrefix(name, "kubeletconfiguration"):
		return KubeletConfig
	case m.Plan.Target.IsControlPlane() && name != "README":
		return ControlPlane
	}
	return Files
}

// isUsers reports whether the spec or the profile names a file.
func (m *Machine) isUsers(file string) bool {
	for _, f := range m.Plan.Target.Files.Items {
		if f.Path.V == file {
			return true
		}
	}
	for _, f := range m.Plan.Profile.Files.Items {
		if f.Path.V == file {
			return true
		}
	}
	return false
}

// isKey reports whether the cluster would lose its identity or its Secrets with another file at this path.
func (m *Machine) isKey(file string) bool {
	name := strings.TrimPrefix(strings.TrimSuffix(file, path.Ext(file)), m.CertificatesDir()+"/")
	return slices.Contains([]string{"ca", "sa", "front-proxy-ca", "etcd/ca"}, name) ||
		slices.ContainsFunc(m.Immutable.Needs, func(n plan.RequiredPath) bool { return n.Path == file && n.KeyMismatchEffect() != "" })
}

// CertificatesDir returns kubeadm's folder of certificates.
func (w *DesiredState) CertificatesDir() string {
	return path.Clean(cmp.Or(w.Conf.Text("CERTIFICATES_DIR"), "/etc/kubernetes/pki"))
}

// Readers returns the static pods that read a file when they start.
func (w *DesiredState) Readers(file string) (pods []string) {
	of := map[string]string{"apiServer": "kube-apiserver", "etcd.external": "kube-apiserver",
		"controllerManager": "kube-controller-manager", "scheduler": "kube-scheduler"}
	for _, n := range w.Immutable.Needs {
		if strings.HasPrefix(file+"/", n.Path+"/") {
			pods = append(pods, of[n.Component])
		}
	}
	return slices.Compact(pods)
}
