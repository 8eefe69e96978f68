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

// classify returns the Effect that handles a change of a record key. Paths that the profile or the spec configures
// take precedence over the patterns in Effects.
func (m *MachineDiff) classify(key string) *Effect {
	if m.hasMovedToSnippet(key) {
		return effectSnippets
	}
	if m.destroysVolumeKey(key) {
		return effectVolumeKeys
	}
	if e := m.classifyMountChange(key); e != nil {
		return e
	}
	if e := m.classifyRuntimeChange(key); e != nil {
		return e
	}
	if key == hostnameOverrideKey && m.keepsNodeName() {
		return EffectKubelet
	}
	if isFirewallKey(key) {
		if e := m.Firewall().classify(key); e != nil {
			return e
		}
	}
	listed := effectUnknown
	if i := slices.IndexFunc(Effects, func(e *Effect) bool { return e.matches(key) }); i >= 0 {
		listed = Effects[i]
	}
	if listed.Class != Applied && listed != effectUnknown {
		return listed
	}
	if chosen := m.classifyConfiguredPath(key); chosen != nil {
		return chosen
	}
	switch {
	case listed == EffectPackageSources && m.isUserFile(key), path.Dir(key) == "/etc/dnf/vars", path.Dir(key) == "/etc/apt/preferences.d":
		return &Effect{Name: EffectPackageSources.Name, NeededForDownload: true}
	case listed == EffectPackageSources && m.isSourceOfOSMirror(key):
		return EffectMirror
	case listed != effectUnknown:
		return listed
	case strings.HasPrefix(key, "unit:") || strings.HasPrefix(key, unitDir):
		return EffectUnits
	case path.IsAbs(key) && (m.isUserFile(key) || m.Desired[key] == ""):
		return m.classifyPlainFile(key)
	}
	return effectUnknown
}

const hostnameOverrideKey = "flag:hostname-override"

// keepsNodeName reports whether the spec only adds or removes a --hostname-override flag whose value is the hostname.
// The Node's name then stays the same.
func (m *MachineDiff) keepsNodeName() bool {
	return m.LastApplied[hostnameOverrideKey]+m.Desired[hostnameOverrideKey] == "--hostname-override="+m.Plan.Config.Hostname
}

func (m *MachineDiff) classifyConfiguredPath(key string) *Effect {
	switch {
	case key == "var:NO_PROXY" && m.hasEquivalentNoProxy(), key == m.LiveConf.Text("IPVS_SCRIPT") && !m.isUserFile(key):
		return effectMusterFiles
	case key == m.rendezvousBinary:
		return effectRendezvousBinary
	case key == m.Plan.Profile.Paths.KubeletEnvironment.V, key == plan.PodResolvConfFile:
		return EffectKubelet
	case key == m.Conf.Text("TIME_CONFIG") || key == m.LiveConf.Text("TIME_CONFIG"),
		slices.Contains(decode.Strings(m.Plan.Profile.Time.Rivals), strings.TrimPrefix(key, "unit:")):
		return EffectTime
	case !path.IsAbs(key):
		return nil
	case m.isClusterKeyFile(key):
		return effectClusterKeys
	case slices.Contains([]string{builtinPatchesDir, m.Desired["patches"], m.LastApplied["patches"]}, path.Dir(key)):
		return m.classifyPatchFile(path.Base(key))
	case m.Desired[key] != "" && len(m.StaticPodsReading(key)) > 0: // a file is deleted only once no component needs it
		return EffectControlPlane
	case m.Files[key].Template != "", isSymlink(m.Desired[key]) && !m.isUserFile(key):
		return effectMusterFiles
	}
	return nil
}

// hasEquivalentNoProxy reports whether NO_PROXY only gains or loses nodes that one of its CIDRs covers anyway. The
// control plane reaches nodes by their IP addresses, so it need not restart for each new node.
func (m *MachineDiff) hasEquivalentNoProxy() bool {
	was := strings.Split(strings.Join(ParseBashValues(m.LastApplied["var:NO_PROXY"]), ""), ",")
	is := strings.Split(m.Conf.Text("NO_PROXY"), ",")
	changed := pick.Without(append(pick.Without(was, is), pick.Without(is, was)...),
		append(m.LiveConf.List("NODES"), m.Conf.List("NODES")...))
	for _, entry := range is {
		network, _ := netip.ParsePrefix(entry) // a hostname gives an invalid prefix, which contains no IP address
		changed = slices.DeleteFunc(changed, func(text string) bool {
			address, err := netip.ParseAddr(text)
			return err == nil && network.Contains(address)
		})
	}
	return len(changed) == 0
}

func (m *MachineDiff) classifyPatchFile(name string) *Effect {
	switch {
	case strings.HasPrefix(name, "kubeletconfiguration"):
		return EffectKubeletConfig
	case m.Plan.Target.IsControlPlane() && name != "README":
		return EffectControlPlane
	}
	return EffectFiles
}

// isUserFile reports whether the files list of the spec or of the profile contains a path.
func (m *MachineDiff) isUserFile(file string) bool {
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

// isClusterKeyFile reports whether a file holds a CA, the service account key, or an encryption key. Replacing it
// would make the cluster lose its identity or its Secrets.
func (m *MachineDiff) isClusterKeyFile(file string) bool {
	name := strings.TrimPrefix(strings.TrimSuffix(file, path.Ext(file)), m.CertificatesDir()+"/")
	return slices.Contains([]string{"ca", "sa", "front-proxy-ca", "etcd/ca"}, name) ||
		slices.ContainsFunc(m.Immutable.RequiredPaths,
			func(n plan.RequiredHostPath) bool { return n.Path == file && n.KeyMismatchEffect() != "" })
}

// CertificatesDir returns kubeadm's certificate directory.
func (w *DesiredState) CertificatesDir() string {
	return path.Clean(cmp.Or(w.Conf.Text("CERTIFICATES_DIR"), "/etc/kubernetes/pki"))
}

// StaticPodsReading returns the names of the static pods that read a file when they start.
func (w *DesiredState) StaticPodsReading(file string) (pods []string) {
	of := map[string]string{"apiServer": "kube-apiserver", "etcd.external": "kube-apiserver",
		"controllerManager": "kube-controller-manager", "scheduler": "kube-scheduler"}
	for _, n := range w.Immutable.RequiredPaths {
		if strings.HasPrefix(file+"/", n.Path+"/") {
			pods = append(pods, of[n.Component])
		}
	}
	return slices.Compact(pods)
}
