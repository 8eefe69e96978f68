package plan

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"muster/internal/decode"
	"muster/internal/rendezvous/config"
)

// ControlPlaneSettings is a flat map of a control plane's settings, used to detect changes of immutableSettings. A key
// is a dotted path that starts with the kind of a kubeadm configuration, such as
// ClusterConfiguration.networking.podSubnet, or with the name of a part of the machine's record. List items and the
// values of a repeated flag are joined with commas.
type ControlPlaneSettings map[string]string

// Keys of ControlPlaneSettings that do not start with a kubeadm configuration kind.
const (
	AdvertiseAddressKey = "apiEndpoint.advertiseAddress"
	BindPortKey         = "apiEndpoint.bindPort"
	RendezvousPortKey   = "rendezvousPorts.port"
	RaftPortKey         = "rendezvousPorts.raftPort"
)

// keepalivedVIPPattern extracts the VIP from a keepalived.conf that Muster has written.
var keepalivedVIPPattern = regexp.MustCompile(`virtual_ipaddress \{\s+(\S+)/32\s+\}\s+track_script \{\s+api\s`)

// ReadControlPlaneSettings reads the settings from a control plane's files, which any Muster release may have written.
func ReadControlPlaneSettings(read func(onMachine string) ([]byte, error)) (ControlPlaneSettings, error) {
	conf, documents, err := readControlPlaneFiles(read)
	if err != nil {
		return nil, err
	}
	s := ControlPlaneSettings{}
	for _, part := range ImmutableRecordParts() {
		if name, is := strings.CutPrefix(part, "var:"); is {
			s[part] = conf.Text(name)
		}
	}
	for _, document := range documents {
		if document["kind"] == "InitConfiguration" {
			s.addFlattened("apiEndpoint", document["localAPIEndpoint"])
		} else {
			s.AddKubeadmConfig(document)
		}
	}
	if s.valueOrDefault(dryRunKey) == "false" {
		served, err := ReadRendezvousConfig(read)
		if err != nil {
			return nil, err
		}
		s[RendezvousPortKey] = strconv.Itoa(served.Port)
		s[RaftPortKey] = strconv.Itoa(served.RaftPort)
	}
	keepalived, err := read(KeepalivedConfigFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", KeepalivedConfigFile, err)
	}
	if found := keepalivedVIPPattern.FindSubmatch(keepalived); found != nil {
		s["virtualIP"] = string(found[1])
	}
	return s, nil
}

// ReadRendezvousConfig reads the rendezvous configuration from a control plane's files. The file does not exist for a
// dry run.
func ReadRendezvousConfig(read func(onMachine string) ([]byte, error)) (served config.Config, err error) {
	text, err := readRequiredFile(read, config.Path)
	if err != nil {
		return served, err
	}
	if err := json.Unmarshal(text, &served); err != nil {
		return served, fmt.Errorf("%s is damaged: %w", config.Path, err)
	}
	served.Default()
	return served, nil
}

// AddKubeadmConfig adds the values of one kubeadm configuration. document may be nil.
func (s ControlPlaneSettings) AddKubeadmConfig(document map[string]any) {
	kind, _ := document["kind"].(string)
	s.addFlattened(kind, document)
	if kind == "KubeProxyConfiguration" {
		s[proxyModeKey] = cmp.Or(s[proxyModeKey], "iptables")
	}
}

func (s ControlPlaneSettings) addFlattened(key string, value any) {
	if strings.HasSuffix(key, ".extraArgs") {
		for _, flag := range parseExtraArgs(decode.Free{V: value}) {
			s.addFlattened(key+"."+flag.name, flag.value)
		}
		return
	}
	switch v := value.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			s.addFlattened(key+"."+name, v[name])
		}
	case []any:
		for _, item := range v {
			s.addFlattened(key, item)
		}
	case nil:
	default:
		if text := fmt.Sprint(v); text != "false" { // kubeadm omits false values
			s[key] = strings.TrimPrefix(s[key]+","+text, ",")
		}
	}
}

// EtcdDirectories returns etcd's data and WAL directories on a control plane, or nil if the cluster uses an external
// etcd.
func (s ControlPlaneSettings) EtcdDirectories() []string {
	if s[etcdEndpointsKey] != "" {
		return nil
	}
	data := s.valueOrDefault(etcdFlagPrefix + "data-dir")
	return []string{data, cmp.Or(s[etcdFlagPrefix+"wal-dir"], data)}
}

// valueOrDefault returns a setting's value or, if it is not set, the default of kubeadm or the component.
func (s ControlPlaneSettings) valueOrDefault(key string) string {
	if s[key] != "" {
		return s[key]
	}
	switch key {
	case issuersKey:
		return "https://kubernetes.default.svc." + s.valueOrDefault(dnsDomainKey)
	case audiencesKey:
		return s.valueOrDefault(issuersKey)
	case verifyingKeyFileKey:
		return s.valueOrDefault(certificatesDirKey) + "/sa.pub"
	case signingKeyFileKey, legacySigningKeyFileKey:
		return s.valueOrDefault(certificatesDirKey) + "/sa.key"
	case clusterDomainKey:
		return s.valueOrDefault(dnsDomainKey)
	case proxyCIDRKey, controllerManagerFlagPrefix + "cluster-cidr":
		return s[podSubnetKey]
	case apiServerFlagPrefix + "service-cluster-ip-range", controllerManagerFlagPrefix + "service-cluster-ip-range":
		return s[serviceSubnetKey]
	case etcdFlagPrefix + "data-dir":
		return s.valueOrDefault(etcdDataDirKey)
	}
	return settingDefaults[key]
}

var settingDefaults = map[string]string{
	dnsDomainKey:                        "cluster.local",
	certificatesDirKey:                  "/etc/kubernetes/pki",
	"var:CERTIFICATES_DIR":              "/etc/kubernetes/pki",
	dryRunKey:                           "false",
	etcdDataDirKey:                      "/var/lib/etcd",
	clusterConfigPrefix + "clusterName": "kubernetes",
	clusterConfigPrefix + "encryptionAlgorithm":              "RSA-2048",
	clusterConfigPrefix + "dns.disabled":                     "false",
	clusterConfigPrefix + "proxy.disabled":                   "false",
	apiServerFlagPrefix + "etcd-prefix":                      "/registry",
	controllerManagerFlagPrefix + "node-cidr-mask-size":      "24",
	controllerManagerFlagPrefix + "node-cidr-mask-size-ipv4": "24",
	controllerManagerFlagPrefix + "node-cidr-mask-size-ipv6": "64",
	"KubeletConfiguration.cgroupDriver":                      "systemd",
	"KubeletConfiguration.staticPodPath":                     "/etc/kubernetes/manifests",
}
