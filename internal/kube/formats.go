package kube

import (
	"cmp"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// valueFormat is a format of setting values, such as "ip:port", that a Kubernetes component validates at startup.
type valueFormat struct {
	// isValid checks a value. If it is nil, only the values from choices are valid.
	isValid func(v Version, value string) bool
	// advice describes a valid value, for error messages. It may be empty.
	advice string
	// choices lists the valid values in a Kubernetes version. It is nil if the format has no such list.
	choices func(v Version) []string
}

func (f valueFormat) accepts(v Version, value string) bool {
	if f.isValid == nil {
		return f.choices != nil && slices.Contains(f.choices(v), value)
	}
	return f.isValid(v, value)
}

// valueFormats maps the format names used in limits.txt to their definitions.
var valueFormats = map[string]valueFormat{
	"ip":       {isValid: forAllVersions(isIP), advice: "an IP address, such as 0.0.0.0"},
	"ip:port":  {isValid: forAllVersions(isIPPort), advice: "an IP address and a port, such as 0.0.0.0:10256"},
	"cidr":     {isValid: forAllVersions(isCIDR), advice: "networks, such as 10.0.0.0/8"},
	"cipher":   {isValid: forAllVersions(isCipherSuite), advice: "names of cipher suites, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"},
	"quantity": {isValid: forAllVersions(IsQuantity), advice: "a quantity, such as 10Mi"},
	"pod-sysctl": {isValid: forAllVersions(
		regexpMatcher(`(kernel[./](sem|(shm|msg)[a-z0-9_.*-]*)|(fs[./]mqueue|net)[./][A-Za-z0-9_./*-]+)`)),
		advice: "settings that each pod has for itself: kernel.shm*, kernel.msg*, kernel.sem, fs.mqueue.* or net.*"},
	"transport-security": {isValid: forAllVersions(regexpMatcher(`max-age=[^=]*|includeSubDomains|preload`)),
		advice: "max-age=31536000, includeSubDomains or preload"},
	"aes-key":  {isValid: forAllVersions(base64KeyMatcher(16, 24, 32)), advice: EncryptionKeyAdvice},
	"long-key": {isValid: forAllVersions(base64KeyMatcher(32)), advice: EncryptionKeyAdvice},
	"lower":    {isValid: forAllVersions(func(value string) bool { return value == strings.ToLower(value) }), advice: "it in lower case"},
	"url-path": {isValid: forAllVersions(regexpMatcher(`\*|/[^*]*\*?`)), advice: "a path that starts with /, such as /healthz*"},
	"group": {isValid: forAllVersions(regexpMatcher(`[a-z0-9]([a-z0-9.-]*[a-z0-9])?`)),
		advice: `the group without a version, such as apps, or "" for pods`},
	"init-phase": {isValid: forAllVersions(
		regexpMatcher(`(?i)addon(/(coredns|kube-proxy))?|(preflight|certs|kubeconfig|etcd|control-plane|kubelet-start|` +
			`wait-control-plane|upload-(config|certs)|mark-control-plane|bootstrap-token|kubelet-finalize|show-join-command)(/[a-z-]+)?`)),
		advice: "phases as kubeadm init phase --help lists them, such as addon/kube-proxy"},
	"pod-version": {isValid: forAllVersions(regexpMatcher(`latest|v1\.(0|[1-9][0-9]*)`)),
		advice: "latest, or a minor version such as v1.34"},
	"any": {isValid: forAllVersions(func(string) bool { return true })},
	"url": {isValid: forAllVersions(isURL), advice: "a URL, such as https://kubernetes.default.svc.cluster.local"},
	"https": {isValid: forAllVersions(func(value string) bool { return isURL(value) && strings.HasPrefix(value, "https://") }),
		advice: "an address that starts with https://"},
	"grpc-target": {isValid: forAllVersions(func(value string) bool {
		return !strings.Contains(value, "//") || regexpMatcher(`(dns|unix|unix-abstract)://.*`)(value)
	}), advice: "the address without http://, such as localhost:4317"},
	"unix-url": {isValid: forAllVersions(regexpMatcher(`unix://.+`)), advice: "the path of a socket, such as unix:///var/run/kms.sock"},
	"pair":     {isValid: forAllVersions(regexpMatcher(`[^=]+=.*`)), advice: "KEY=VALUE"},
	"files": {isValid: forAllVersions(regexpMatcher(`[^,]+,[^,]+`)),
		advice: "the files of a certificate and its key, with a comma between them"},
	"remote-uid":   {isValid: forAllVersions(regexpMatcher(`(?i)(.*,)?x-remote-uid(,.*)?`)), advice: "X-Remote-Uid, alone or with others"},
	"cpus":         {isValid: forAllVersions(regexpMatcher(`[0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*`)), advice: "it like 0-1,4"},
	"metric":       {isValid: forAllVersions(regexpMatcher(`[a-zA-Z_:][a-zA-Z0-9_:]*`)), advice: "names of metrics"},
	"metric-label": {isValid: forAllVersions(regexpMatcher(`.*[a-zA-Z0-9_:],[a-zA-Z_][a-zA-Z0-9_]*=.*`)), advice: "METRIC,LABEL=VALUE"},
	"etcd-override": {isValid: forAllVersions(regexpMatcher(`[^/#]*/[^/#]+#[^#]+`)),
		advice: "GROUP/RESOURCE#SERVER, such as /events#https://10.0.0.9:2379"},
	"auth-token": {isValid: forAllVersions(regexpMatcher(`simple|jwt(,.*)?`)), advice: "simple, or jwt with its options"},
	"retention":  {isValid: forAllVersions(isDurationOrInteger), advice: "hours as 8, or a duration such as 30m"},
	"origins": {isValid: forAllVersions(regexpMatcher(`\*|( *(https?://[^/,]*:[0-9]*|unixs?://[^,]+) *(,|$))+`)),
		advice: `"*" alone, or URLs with a port, such as https://example.com:443`},
	"listener": {isValid: forAllVersions(regexpMatcher(` *(https?://(localhost|[0-9.]+|\[[0-9a-f:.]+\]):[0-9]*|unixs?://.+) *`)),
		advice: "a URL with an IP address and a port, such as http://127.0.0.1:2381"},
	"period":      {isValid: forAllVersions(isDurationOrInteger), advice: "a duration, such as 5s"},
	"ids":         {isValid: forAllVersions(isValidIDsPerPod), advice: "65536 or a multiple of it"},
	"port-range":  {isValid: forAllVersions(isPortRange), advice: "a range of ports, such as 30000-32767"},
	"numa-memory": {isValid: forAllVersions(regexpMatcher(`[0-9]+:[^=,]+=.+`)), advice: "it like 0:memory=1Gi"},
	"cache-size":  {isValid: forAllVersions(regexpMatcher(`[a-z0-9.-]+#[0-9]+`)), advice: "RESOURCE#SIZE, such as pods#1000"},
	"origin": {isValid: Version.acceptsCORSOrigin,
		advice: "regular expressions with both ends of the host, such as //example\\.com(:|$)"},
	"api": {isValid: Version.acceptsRuntimeConfigEntry, choices: Version.APIs,
		advice: "versions of the API, such as batch/v1beta1=true or api/beta=true"},
	"admission-plugin": {choices: Version.AdmissionPlugins},
	"controller": {isValid: func(v Version, name string) bool {
		return name == "*" || slices.Contains(v.Controllers(), strings.TrimPrefix(name, "-"))
	}, choices: Version.Controllers},
	"last-minor": {choices: func(v Version) []string { return v.listMinorVersions(v.Minor-1, v.Minor-1) }},
	"emulated": {isValid: func(v Version, minor string) bool {
		return slices.Contains(v.emulatableVersions(), strings.TrimPrefix(minor, "kube="))
	}, choices: Version.emulatableVersions},
}

// EncryptionKeyAdvice tells the user how to generate a key for EncryptionConfiguration.
const EncryptionKeyAdvice = "what head -c 32 /dev/urandom | base64 prints"

// base64KeyMatcher returns a function that accepts base64 keys whose decoded size is one of lengths.
func base64KeyMatcher(lengths ...int) func(string) bool {
	return func(value string) bool {
		key, err := base64.StdEncoding.DecodeString(value)
		return err == nil && slices.Contains(lengths, len(key))
	}
}

// forAllVersions adapts a check that does not depend on the Kubernetes version.
func forAllVersions(fits func(string) bool) func(Version, string) bool {
	return func(_ Version, value string) bool { return fits(value) }
}

// listMinorVersions returns the minor versions from first to last, formatted as MAJOR.MINOR.
func (v Version) listMinorVersions(first, last int) (all []string) {
	for minor := first; minor <= last; minor++ {
		all = append(all, fmt.Sprintf("%d.%d", v.Major, minor))
	}
	return all
}

// emulatableVersions returns the minor versions that a component of this version can emulate or be compatible with.
// The oldest possible version is 1.31. Source: pkg/util/compatibility of k8s.io/apiserver.
func (v Version) emulatableVersions() []string {
	least := v.Minor - 3
	if !v.atLeast(33) {
		least = v.Minor - 1
	}
	return v.listMinorVersions(max(least, 31), v.Minor)
}

// acceptsCORSOrigin reports whether kube-apiserver accepts a pattern in --cors-allowed-origins. From 1.27 on, the
// pattern must be anchored at both ends of the host name.
func (v Version) acceptsCORSOrigin(pattern string) bool {
	_, err := regexp.Compile(pattern)
	return err == nil && (!v.atLeast(27) || strings.Contains(pattern, "^") || strings.Contains(pattern, "//")) &&
		(!v.atLeast(27) || strings.ContainsAny(pattern, "$:"))
}

// acceptsRuntimeConfigEntry reports whether kube-apiserver accepts an entry of --runtime-config. An entry names a set
// of API versions, a single API version, or a resource. Source: MergeAPIResourceConfigs of k8s.io/apiserver.
func (v Version) acceptsRuntimeConfigEntry(entry string) bool {
	key, on, _ := strings.Cut(strings.ReplaceAll(entry, " ", ""), "=")
	parts := strings.Split(key, "/")
	_, err := strconv.ParseBool(cmp.Or(on, "true"))
	switch {
	case key == "api/all", key == "api/ga", key == "api/beta", key == "api/alpha":
		return on == "true" || on == "false"
	case key == "api/legacy":
		return true
	case parts[0] == "v1", strings.HasPrefix(key+"/", "api/v1/"):
		return err == nil
	case len(parts) == 3 && !v.atLeast(24) && parts[0] != "extensions": // before 1.24, the resource part is ignored
		return slices.ContainsFunc(v.APIs(), func(api string) bool { return strings.HasPrefix(api, parts[0]+"/") })
	default:
		return err == nil && (len(parts) == 2 || (len(parts) == 3 && parts[2] == strings.ToLower(parts[2]))) &&
			slices.Contains(v.APIs(), parts[0]+"/"+parts[1])
	}
}

// PriorityAndFairnessAPIs returns the --runtime-config keys that enable or disable the API of API Priority and
// Fairness. The first key that is set takes precedence. Source: validateAPIPriorityAndFairness, releases 1.20 to 1.37.
func (v Version) PriorityAndFairnessAPIs() []string {
	const group = "flowcontrol.apiserver.k8s.io/"
	switch {
	case v.atLeast(29):
		return []string{group + "v1", "api/ga", "api/all"}
	case v.atLeast(26):
		return []string{group + "v1beta3", "api/beta", "api/all"}
	case v.atLeast(23):
		return []string{group + "v1beta2", group + "v1beta1", "api/beta", "api/all"}
	case v.atLeast(22):
		return []string{group + "v1beta1", "api/beta", "api/all"}
	default:
		return nil
	}
}

// IsQuantity reports whether a value is a Kubernetes quantity, such as 500m or 512Mi.
var IsQuantity = regexpMatcher(`\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?`)

// byteUnits lists the suffixes of memory quantities, with their sizes in bytes.
var byteUnits = []struct {
	suffix string
	bytes  float64
}{{"Ki", 1 << 10}, {"Mi", 1 << 20}, {"Gi", 1 << 30}, {"Ti", 1 << 40}, {"k", 1e3}, {"M", 1e6}, {"G", 1e9}, {"T", 1e12}, {"", 1}}

// ParseBytes converts a memory quantity, such as 512Mi, to bytes.
func ParseBytes(text string) (bytes float64, ok bool) {
	for _, unit := range byteUnits {
		if number, fits := strings.CutSuffix(text, unit.suffix); fits {
			amount, err := strconv.ParseFloat(number, 64)
			return amount * unit.bytes, err == nil
		}
	}
	return 0, false
}

// leadingZerosPattern matches leading zeros in the octets of an IPv4 address. Kubernetes still accepts them.
var leadingZerosPattern = regexp.MustCompile(`\b0+([0-9])`)

func isIP(value string) bool {
	_, err := netip.ParseAddr(value)
	return err == nil || (!strings.Contains(value, ":") && leadingZerosPattern.MatchString(value) &&
		isIP(leadingZerosPattern.ReplaceAllString(value, "$1")))
}

func isValidIDsPerPod(value string) bool {
	ids, err := strconv.Atoi(value)
	return err == nil && ids > 0 && ids%65536 == 0
}

func isDurationOrInteger(value string) bool {
	_, err := strconv.Atoi(value)
	_, notDuration := time.ParseDuration(value)
	return err == nil || notDuration == nil
}

// portRangePattern matches PORT, FIRST-LAST and FIRST+OFFSET.
var portRangePattern = regexp.MustCompile(`^\s*([0-9]+)(?:([-+])([0-9]+))?\s*$`)

func isPortRange(value string) bool {
	parts := portRangePattern.FindStringSubmatch(value)
	if parts == nil {
		return false
	}
	first, _ := strconv.Atoi(parts[1])
	last, _ := strconv.Atoi(cmp.Or(parts[3], parts[1]))
	if parts[2] == "+" {
		last += first
	}
	return first <= last && last <= 65535
}

func isURL(value string) bool {
	_, err := url.Parse(value)
	return err == nil || !strings.Contains(value, ":")
}

// isIPPort reports whether a value is IP:PORT or a bare IP address, to which kube-proxy adds its default port. Source:
// AppendPortIfNeeded in pkg/proxy/util.
func isIPPort(value string) bool {
	if isIP(value) {
		return true
	}
	host, port, err := net.SplitHostPort(value)
	number, notNumber := strconv.Atoi(port)
	return err == nil && notNumber == nil && number > 0 && number <= 65535 && isIP(host)
}

func isCIDR(value string) bool {
	address, bits, _ := strings.Cut(value, "/")
	_, err := netip.ParsePrefix(value)
	return err == nil || (isIP(address) && !strings.Contains(address, ":") && isCIDR("0.0.0.0/"+bits))
}

// isCipherSuite reports whether a value is the name of a TLS cipher suite in Go, or one of two older Go names that
// Kubernetes still accepts.
func isCipherSuite(value string) bool {
	named := func(suite *tls.CipherSuite) bool { return suite.Name == value }
	return slices.ContainsFunc(tls.CipherSuites(), named) || slices.ContainsFunc(tls.InsecureCipherSuites(), named) ||
		value == "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305" || value == "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305"
}

// regexpMatcher returns a function that reports whether an entire value matches pattern.
func regexpMatcher(pattern string) func(string) bool {
	return regexp.MustCompile(`^(` + pattern + `)$`).MatchString
}
