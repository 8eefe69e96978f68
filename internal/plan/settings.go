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

// Settings are the values of a control plane that the table of fixed settings is about. A key is the kind of one of
// kubeadm's configurations with the path of a value in it, or the name of a part in a machine's record with the path of a
// value in that part. The items of a list, and the values of a repeated flag, are joined with commas.
type Settings map[string]string

// The keys of Settings that are in no configuration of kubeadm.
const (
	AdvertiseAddress = "apiEndpoint.advertiseAddress"
	BindPort         = "apiEndpoint.bindPort"
	RendezvousPort   = "rendezvousPorts.port"
	RaftPort         = "rendezvousPorts.raftPort"
)

// ownVirtualIP finds the address in a keepalived.conf that Muster has written.
var ownVirtualIP = regexp.MustCompile(`virtual_ipaddress \{\s+(\S+)/32\s+\}\s+track_script \{\s+api\s`)

// SettingsOf reads them from the files of a control plane, which any release may have written.
func SettingsOf(read func(onMachine string) ([]byte, error)) (Settings, error) {
	conf, documents, err := readControlPlane(read)
	if err != nil {
		return nil, err
	}
	s := Settings{}
	for _, part := range FixedParts() {
		if name, is := strings.CutPrefix(part, "var:"); is {
			s[part] = conf.Text(name)
		}
	}
	for _, document := range documents {
		if document["kind"] == "InitConfiguration" {
			s.add("apiEndpoint", document["localAPIEndpoint"])
		} else {
			s.AddConfiguration(document)
		}
	}
	if s.value(dryRun) == "false" {
		served, err := RendezvousOf(read)
		if err != nil {
			return nil, err
		}
		s[RendezvousPort] = strconv.Itoa(served.Port)
		s[RaftPort] = strconv.Itoa(served.RaftPort)
	}
	keepalived, err := read(KeepalivedConfig)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", KeepalivedConfig, err)
	}
	if found := ownVirtualIP.FindSubmatch(keepalived); found != nil {
		s["virtualIP"] = string(found[1])
	}
	return s, nil
}

// RendezvousOf reads the settings of the rendezvous from the files of a control plane. A dry run has none.
func RendezvousOf(read func(onMachine string) ([]byte, error)) (served config.Config, err error) {
	text, err := readNeeded(read, config.Path)
	if err != nil {
		return served, err
	}
	if err := json.Unmarshal(text, &served); err != nil {
		return served, fmt.Errorf("%s is damaged: %w", config.Path, err)
	}
	served.Default()
	return served, nil
}

// AddConfiguration adds the values of one of kubeadm's configurations, which may be nil.
func (s Settings) AddConfiguration(document map[string]any) {
	kind, _ := document["kind"].(string)
	s.add(kind, document)
	if kind == "KubeProxyConfiguration" {
		s[proxyMode] = cmp.Or(s[proxyMode], "iptables")
	}
}

func (s Settings) add(key string, value any) {
	if strings.HasSuffix(key, ".extraArgs") {
		for _, flag := range flagsIn(decode.Free{V: value}) {
			s.add(key+"."+flag.name, flag.value)
		}
		return
	}
	switch v := value.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			s.add(key+"."+name, v[name])
		}
	case []any:
		for _, item := range v {
			s.add(key, item)
		}
	case nil:
	default:
		if text := fmt.Sprint(v); text != "false" { // kubeadm leaves out what is false
			s[key] = strings.TrimPrefix(s[key]+","+text, ",")
		}
	}
}

// EtcdDirectories returns where etcd has its data on a control plane, or nil if the cluster has an external etcd.
func (s Settings) EtcdDirectories() []string {
	if s[etcdEndpoints] != "" {
		return nil
	}
	data := s.value(ofEtcd + "data-dir")
	return []string{data, cmp.Or(s[ofEtcd+"wal-dir"], data)}
}

// value returns a setting, or the default of kubeadm or of the component.
func (s Settings) value(key string) string {
	if s[key] != "" {
		return s[key]
	}
	switch key {
	case issuers:
		return "https://kubernetes.default.svc." + s.value(dnsDomain)
	case audiences:
		return s.value(issuers)
	case verifyingKeys:
		return s.value(certificatesDir) + "/sa.pub"
	case signingKey, legacySigningKey:
		return s.value(certificatesDir) + "/sa.key"
	case clusterDomain:
		return s.value(dnsDomain)
	case proxyCIDR, ofControllers + "cluster-cidr":
		return s[podSubnet]
	case ofAPIServer + "service-cluster-ip-range", ofControllers + "service-cluster-ip-range":
		return s[serviceSubnet]
	case ofEtcd + "data-dir":
		return s.value(etcdFolder)
	}
	return settingDefaults[key]
}

var settingDefaults = map[string]string{
	dnsDomain:                                  "cluster.local",
	certificatesDir:                            "/etc/kubernetes/pki",
	"var:CERTIFICATES_DIR":                     "/etc/kubernetes/pki",
	dryRun:                                     "false",
	etcdFolder:                                 "/var/lib/etcd",
	ofCluster + "clusterName":                  "kubernetes",
	ofCluster + "encryptionAlgorithm":          "RSA-2048",
	ofCluster + "dns.disabled":                 "false",
	ofCluster + "proxy.disabled":               "false",
	ofAPIServer + "etcd-prefix":                "/registry",
	ofControllers + "node-cidr-mask-size":      "24",
	ofControllers + "node-cidr-mask-size-ipv4": "24",
	ofControllers + "node-cidr-mask-size-ipv6": "64",
	"KubeletConfiguration.cgroupDriver":        "systemd",
	"KubeletConfiguration.staticPodPath":       "/etc/kubernetes/manifests",
}
