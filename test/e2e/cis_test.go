//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"muster/internal/decode"
)

// This file has the checks of sections 1 to 4 of the CIS Kubernetes Benchmark 1.12 that a program can decide, by their numbers.

const (
	kubeletUnit   = "/usr/lib/systemd/system/kubelet.service"
	kubeletConfig = "/var/lib/kubelet/config.yaml"
)

// facts are read on a running machine.
type facts struct {
	programs map[string]programFlags
	files    []fileFact
	// kubelet is the configuration that the running kubelet reports.
	kubelet any
	// listening is /proc/net/tcp, and encryption the API server's file for it.
	listening, encryption string
}

type fileFact struct {
	path, owner string
	mode        uint32
}

// factsOf asks the kubelet through the API server, which checks its serving certificate.
func (c *cluster) factsOf(name string) (facts, error) {
	c.t.Helper()
	config, err := c.kubectl("get", "--raw", "/api/v1/nodes/"+name+"/proxy/configz")
	if err != nil {
		return facts{}, err
	}
	m := c.machine(name)
	f := facts{kubelet: parse(c.t, config)["kubeletconfig"], programs: c.programsOf(name), listening: m.inside(c.t, "cat", "/proc/net/tcp")}
	if file := f.programs["kube-apiserver"]["encryption-provider-config"]; file != "" {
		f.encryption = m.inside(c.t, "cat", file)
	}
	const list = `for top; do [ ! -e "$top" ] || find "$top" -ignore_readdir_race -maxdepth 3 -printf '%m %u:%g %p\n'; done`
	listed := m.inside(c.t, "sh", "-ec", list, "list",
		"/etc/kubernetes", "/var/lib/etcd", "/var/lib/cni", kubeletConfig, kubeletUnit, kubeletUnit+".d")
	for line := range strings.Lines(listed) {
		var file fileFact
		_, err := fmt.Sscanf(line, "%o %s %s", &file.mode, &file.owner, &file.path)
		must(c.t, err)
		f.files = append(f.files, file)
	}
	return f, nil
}

// programsOf returns the flags of a machine's processes, by the names of their binaries.
func (c *cluster) programsOf(name string) map[string]programFlags {
	c.t.Helper()
	pids, err := membersOf(groupOfAll + "/" + name)
	must(c.t, err)
	programs := map[string]programFlags{}
	for _, pid := range pids {
		line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // the process may have ended
		words := strings.Split(string(line), "\x00")
		flags := programFlags{}
		for _, word := range words[1:] {
			flag, value, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
			flags[flag] = value
		}
		programs[path.Base(words[0])] = flags
	}
	return programs
}

// every reports whether there are files whose paths end with a pattern, and all of them are good.
func (f facts) every(pattern string, good func(fileFact) bool) bool {
	matches := regexp.MustCompile(pattern + "$").MatchString
	return slices.ContainsFunc(f.files, func(file fileFact) bool { return matches(file.path) }) &&
		!slices.ContainsFunc(f.files, func(file fileFact) bool { return matches(file.path) && !good(file) })
}

func (f facts) atMost(mode uint32, pattern string) bool {
	return f.every(pattern, func(file fileFact) bool { return file.mode&^mode == 0 })
}

func (f facts) ownedBy(user, pattern string) bool {
	return f.every(pattern, func(file fileFact) bool { return file.owner == user+":"+user })
}

// setting returns a field of the kubelet's configuration, or "". The items of a list have commas between them.
func (f facts) setting(key string) string {
	value := decode.Inside(f.kubelet, strings.Split(key, ".")...)
	if value == nil {
		return ""
	}
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(value), "[]"), " ", ",")
}

type programFlags map[string]string

func (p programFlags) has(names ...string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return p[name] == "" })
}

func (p programFlags) lists(name, word string) bool {
	return slices.Contains(strings.Split(p[name], ","), word)
}

func reaches(text string, least int) bool {
	number, err := strconv.Atoi(text)
	return err == nil && number >= least
}

var (
	strongCiphers  = regexp.MustCompile(`^(TLS_ECDHE_(ECDSA|RSA)_WITH_AES_(128_GCM_SHA256|256_GCM_SHA384),?)+$`)
	strongProvider = regexp.MustCompile(`providers:\s+- (aescbc|kms|secretbox):`)
)

func fileChecks(f facts) map[string]bool {
	checks := map[string]bool{
		"1.1.11": f.atMost(0o700, "/var/lib/etcd"),
		"1.1.12": f.ownedBy("etcd", "/var/lib/etcd"),
		"1.1.19": f.ownedBy("root", "/pki(/.*)?"),
		"1.1.20": f.atMost(0o644, `/pki/.*\.crt`),
		"1.1.21": f.atMost(0o600, `/pki/.*\.key`),
	}
	// Each of these has a check of its mode, and then one of its owner.
	for number, pattern := range map[int]string{
		1: "/kube-apiserver.yaml", 3: "/kube-controller-manager.yaml", 5: "/kube-scheduler.yaml", 7: "/etcd.yaml",
		9: "/cni/networks/.+/.+", 13: "admin.conf", 15: "/scheduler.conf", 17: "/controller-manager.conf",
	} {
		checks[fmt.Sprint("1.1.", number)] = f.atMost(0o600, pattern)
		checks[fmt.Sprint("1.1.", number+1)] = f.ownedBy("root", pattern)
	}
	return checks
}

func apiServerChecks(f facts) map[string]bool {
	const enabled, disabled = "enable-admission-plugins", "disable-admission-plugins"
	api := f.programs["kube-apiserver"]
	return map[string]bool{
		"1.2.1":  api["anonymous-auth"] == "false",
		"1.2.2":  !api.has("token-auth-file"),
		"1.2.3":  api.lists(enabled, "DenyServiceExternalIPs"),
		"1.2.4":  api.has("kubelet-client-certificate", "kubelet-client-key"),
		"1.2.5":  api.has("kubelet-certificate-authority"),
		"1.2.6":  !api.lists("authorization-mode", "AlwaysAllow"),
		"1.2.7":  api.lists("authorization-mode", "Node"),
		"1.2.8":  api.lists("authorization-mode", "RBAC"),
		"1.2.9":  api.lists(enabled, "EventRateLimit"),
		"1.2.10": !api.lists(enabled, "AlwaysAdmit"),
		"1.2.11": api.lists(enabled, "AlwaysPullImages"),
		"1.2.12": !api.lists(disabled, "ServiceAccount"),
		"1.2.13": !api.lists(disabled, "NamespaceLifecycle"),
		"1.2.14": api.lists(enabled, "NodeRestriction"),
		"1.2.15": api["profiling"] == "false",
		"1.2.16": api.has("audit-log-path"),
		"1.2.17": reaches(api["audit-log-maxage"], 30),
		"1.2.18": reaches(api["audit-log-maxbackup"], 10),
		"1.2.19": reaches(api["audit-log-maxsize"], 100),
		"1.2.21": api["service-account-lookup"] != "false",
		"1.2.22": api.has("service-account-key-file"),
		"1.2.23": api.has("etcd-certfile", "etcd-keyfile"),
		"1.2.24": api.has("tls-cert-file", "tls-private-key-file"),
		"1.2.25": api.has("client-ca-file"),
		"1.2.26": api.has("etcd-cafile"),
		"1.2.27": api.has("encryption-provider-config"),
		"1.2.28": strongProvider.MatchString(f.encryption),
		"1.2.29": strongCiphers.MatchString(api["tls-cipher-suites"]),
		"1.2.30": api["service-account-extend-token-expiration"] == "false",
		"3.2.1":  api.has("audit-policy-file"),
	}
}

// otherChecks are those of the controller manager, the scheduler and etcd.
func otherChecks(f facts) map[string]bool {
	manager, scheduler, etcd := f.programs["kube-controller-manager"], f.programs["kube-scheduler"], f.programs["etcd"]
	return map[string]bool{
		"1.3.1": manager.has("terminated-pod-gc-threshold"),
		"1.3.2": manager["profiling"] == "false",
		"1.3.3": manager["use-service-account-credentials"] == "true",
		"1.3.4": manager.has("service-account-private-key-file"),
		"1.3.5": manager.has("root-ca-file"),
		"1.3.6": !manager.lists("feature-gates", "RotateKubeletServerCertificate=false"),
		"1.3.7": manager["bind-address"] == "127.0.0.1",
		"1.4.1": scheduler["profiling"] == "false",
		"1.4.2": scheduler["bind-address"] == "127.0.0.1",
		"2.1":   etcd.has("cert-file", "key-file"),
		"2.2":   etcd["client-cert-auth"] == "true",
		"2.3":   etcd["auto-tls"] != "true",
		"2.4":   etcd.has("peer-cert-file", "peer-key-file"),
		"2.5":   etcd["peer-client-cert-auth"] == "true",
		"2.6":   etcd["peer-auto-tls"] != "true",
		"2.7":   etcd.has("trusted-ca-file"),
	}
}

func nodeChecks(f facts) map[string]bool {
	const units = "/(kubelet.service|10-kubeadm.conf)"
	kubelet := f.programs["kubelet"]
	return map[string]bool{
		"4.1.1":  f.atMost(0o600, units),
		"4.1.2":  f.ownedBy("root", units),
		"4.1.3":  f.atMost(0o600, "/proxy.conf"),
		"4.1.4":  f.ownedBy("root", "/proxy.conf"),
		"4.1.5":  f.atMost(0o600, "/kubelet.conf"),
		"4.1.6":  f.ownedBy("root", "/kubelet.conf"),
		"4.1.7":  f.atMost(0o644, "/pki/ca.crt"),
		"4.1.8":  f.ownedBy("root", "/pki/ca.crt"),
		"4.1.9":  f.atMost(0o600, kubeletConfig),
		"4.1.10": f.ownedBy("root", kubeletConfig),
		"4.2.1":  f.setting("authentication.anonymous.enabled") == "false",
		"4.2.2":  f.setting("authorization.mode") == "Webhook",
		"4.2.3":  f.setting("authentication.x509.clientCAFile") != "",
		"4.2.4":  !reaches(f.setting("readOnlyPort"), 1),
		"4.2.5":  f.setting("streamingConnectionIdleTimeout") != "0s",
		"4.2.6":  f.setting("makeIPTablesUtilChains") == "true",
		"4.2.7":  kubelet.has("config") && !kubelet.has("hostname-override"),
		"4.2.8":  reaches(f.setting("eventRecordQPS"), 0),
		"4.2.9":  f.setting("tlsCertFile") != "" && f.setting("tlsPrivateKeyFile") != "",
		"4.2.10": f.setting("rotateCertificates") == "true",
		"4.2.11": f.setting("featureGates.RotateKubeletServerCertificate") != "false",
		"4.2.12": strongCiphers.MatchString(f.setting("tlsCipherSuites")),
		"4.2.13": reaches(f.setting("podPidsLimit"), 1),
		"4.2.14": f.setting("seccompDefault") == "true",
		"4.3.1":  strings.Contains(f.listening, "0100007F:2809 00000000:0000"), // kube-proxy's metrics, at 127.0.0.1:10249
	}
}
