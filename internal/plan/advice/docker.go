package advice

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/spec"
)

var dockerRules = []func(*checker, plan.Machine){ruleDockerDaemonKeysValid, ruleNoHostsKeyInDockerDaemonConfig, ruleNoUnsafeDockerSettings}

// These daemon.json keys exist only before Docker 26, only after Docker 26, or not yet in Docker 20.10. Source: the
// type Config in daemon/config of Docker 20.10.24, 26.1.4, 28.5.2 and 29.
var (
	olderDockerKeys = strings.Fields("cluster-advertise cluster-store cluster-store-opts deprecated-key-path graph oom-score-adjust")
	newerDockerKeys = strings.Fields("allow-direct-routing apparmor-profile bip6 bridge-accept-fwmark default-stop-timeout " +
		"extension-config extension-dirs firewall-backend host-gateway-ips ip-forward-no-drop min-api-version nri-opts")
	keysMissingInDocker20 = slices.Concat(newerDockerKeys, strings.Fields("cdi-spec-dirs default-network-opts log-format proxies"))
)

// dockerValueFormat is the required format of a daemon.json value, or of each item if the value is a list.
type dockerValueFormat struct {
	pattern *regexp.Regexp
	instead string
}

var nonNegativeFormat = dockerValueFormat{regexp.MustCompile(`^[0-9]+$`), "0 or more"}

// dockerValueFormats maps daemon.json keys to the formats that dockerd --validate requires in Docker 26.
var dockerValueFormats = map[string]dockerValueFormat{
	"log-level":             {regexp.MustCompile(`(?i)^(trace|debug|info|warn|error|fatal|panic)?$`), "debug, info, warn, error or fatal"},
	"log-format":            {regexp.MustCompile(`^(text|json)?$`), "text or json"},
	"default-ipc-mode":      {regexp.MustCompile(`^(private|shareable)?$`), "private or shareable"},
	"default-cgroupns-mode": {regexp.MustCompile(`^(private|host)?$`), "private or host"},
	"default-shm-size":      {regexp.MustCompile(`(?i)^[0-9]+(\.[0-9]+)? ?[kmgtp]?i?b?$`), "a size such as 64M"},
	"labels":                {regexp.MustCompile(`^[^=]+=`), "KEY=VALUE"},
	"dns":                   {regexp.MustCompile(`^([0-9]+\.){3}[0-9]+$|:`), "IP addresses"},
	"mtu":                   nonNegativeFormat, "max-concurrent-downloads": nonNegativeFormat, "max-concurrent-uploads": nonNegativeFormat,
	"max-download-attempts": nonNegativeFormat,
}

// Rule: Values in docker.daemon must have the type and format that daemon.json requires, or Docker does not start. For
// example, the values of log-opts must be strings. An unknown key is only a warning, because another Docker version
// may support the key.
func ruleDockerDaemonKeysValid(c *checker, m plan.Machine) {
	daemon, version := patchedRuntimeConfig(m, "docker"), m.Profile.RuntimeVersionWith(m.Target.Packages.Extra)
	first := strings.HasPrefix(version, "19.") || strings.HasPrefix(version, "20.")
	for key, value := range spec.InOrder(daemon.Value) {
		wantType, known := dockerKeyTypes()[key]
		switch at := daemon.PositionOf(key); {
		case !known || (first && slices.Contains(keysMissingInDocker20, key)):
			instead := "remove it, unless your Docker is newer and supports it"
			if near := problem.Nearest(key, slices.Sorted(maps.Keys(dockerKeyTypes()))); near != "" && !known {
				instead = "did you mean " + near + "?"
			}
			c.warn(at, instead, "Docker does not start with a key that it does not know, such as %s", key)
		case key == "graph":
			c.warn(at, "use data-root", "newer versions of Docker do not start with this old name of data-root")
		case wantType == "":
		case describeType(value) != wantType:
			c.reportError(at, "use "+wantType, "%s is %s, and Docker does not start with it", key, describeType(value))
		case key == "default-ulimits":
			c.checkDockerMapValues(daemon, key, "a mapping", "use {Name: %[1]s, Soft: %[2]v, Hard: %[2]v}")
		case key == "log-opts":
			c.checkDockerMapValues(daemon, key, "a string", `use "%[2]v", in quotes`)
		default:
			if text, found := dockerValueFormats[key].firstMismatch(value); found {
				c.reportError(at, "use "+dockerValueFormats[key].instead, "Docker does not start with %s %.40q", key, text)
			}
		}
	}
}

// firstMismatch returns the value, or its first list item, that does not match the format.
func (f dockerValueFormat) firstMismatch(value any) (text string, found bool) {
	items, list := value.([]any)
	if !list {
		items = []any{value}
	}
	for _, item := range items {
		if text = fmt.Sprint(item); f.pattern != nil && !f.pattern.MatchString(text) {
			return text, true
		}
	}
	return "", false
}

// checkDockerMapValues rejects entries of a daemon.json map whose type is not wantType. instead is a format string for
// the suggested fix, and receives the key and the value.
func (c *checker) checkDockerMapValues(daemon plan.ComponentConfig, mapping, wantType, instead string) {
	for key, item := range spec.InOrder(daemon.Value, mapping) {
		if describeType(item) != wantType {
			c.reportError(daemon.PositionOf(mapping, key), fmt.Sprintf(instead, key, item),
				"each value of %s is %s, and Docker does not start with %s", mapping, wantType, describeType(item))
		}
	}
}

var (
	// dockerdExecStartPattern captures dockerd's arguments in a drop-in. dockerHostFlagPattern matches -H or --host
	// among them.
	dockerdExecStartPattern = regexp.MustCompile(`(?m)^\s*ExecStart\s*=\s*\S*dockerd\b((?:[^\\\n]|\\.|\\\n)*)`)
	dockerHostFlagPattern   = regexp.MustCompile(`\s(-H|--host)\b`)
)

// Rule: docker.daemon must not set hosts, unless a drop-in starts dockerd without -H. The packaged docker.service
// passes the socket with -H, and Docker does not start if both are set.
func ruleNoHostsKeyInDockerDaemonConfig(c *checker, m plan.Machine) {
	daemon := patchedRuntimeConfig(m, "docker")
	if decode.Inside(daemon.Value, "hosts") == nil {
		return
	}
	frees := func(f node.File) bool {
		start := dockerdExecStartPattern.FindSubmatch(f.Contents)
		return strings.Contains(f.Path, "/docker.service") && start != nil && !dockerHostFlagPattern.Match(start[1])
	}
	if !slices.ContainsFunc(m.AllFiles(), frees) {
		c.reportError(daemon.PositionOf("hosts"), "remove it; the systemd service sets the socket", "hosts is set by Muster")
	}
}

// Rule: docker.daemon should not enable the containerd image store, which can lose images in a power cut. It also
// should not set userns-remap, which prevents host-network pods from starting (warnings).
func ruleNoUnsafeDockerSettings(c *checker, m plan.Machine) {
	daemon := patchedRuntimeConfig(m, "docker")
	const empty = "images that containerd stores for Docker may stay empty after a power cut"
	// Without a storage driver, Docker 29 and later stores images in containerd.
	if daemon.Value != nil && decode.Inside(daemon.Value, "storage-driver") == nil {
		c.warn(daemon.PositionOf("storage-driver"), "remove it", empty)
	}
	if decode.Inside(daemon.Value, "features", "containerd-snapshotter") == true {
		c.warn(daemon.PositionOf("features", "containerd-snapshotter"), "remove it", empty)
	}
	if user, _ := decode.Inside(daemon.Value, "userns-remap").(string); user != "" {
		c.warn(daemon.PositionOf("userns-remap"), "remove it",
			"Docker starts no pods in the machine's network with it, and so no control plane and no kube-proxy")
	}
}

// dockerKeyTypes returns the value type of each daemon.json key. The type is "" for keys that Docker 26 does not have.
var dockerKeyTypes = sync.OnceValue(func() map[string]string {
	types := map[string]string{}
	for _, key := range slices.Concat(olderDockerKeys, newerDockerKeys) {
		types[key] = ""
	}
	for kind, keys := range spec.DockerKeys {
		for key := range strings.FieldsSeq(keys) {
			types[key] = kind
		}
	}
	return types
})
