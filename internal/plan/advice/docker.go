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

var dockerRules = []func(*checker, plan.Machine){ruleDockerKey, ruleDockerHosts, ruleDockerSetting}

// Keys that Docker 26 does not have, or that Docker 20.10 does not have. Source: the type Config in daemon/config of Docker 20.10.24,
// 26.1.4, 28.5.2 and 29.
var (
	olderDockerKeys = strings.Fields("cluster-advertise cluster-store cluster-store-opts deprecated-key-path graph oom-score-adjust")
	newerDockerKeys = strings.Fields("allow-direct-routing apparmor-profile bip6 bridge-accept-fwmark default-stop-timeout " +
		"extension-config extension-dirs firewall-backend host-gateway-ips ip-forward-no-drop min-api-version nri-opts")
	notInFirstDocker = slices.Concat(newerDockerKeys, strings.Fields("cdi-spec-dirs default-network-opts log-format proxies"))
)

// dockerForm is the form of a value of daemon.json, or of each item of a list.
type dockerForm struct {
	fits    *regexp.Regexp
	instead string
}

var notNegative = dockerForm{regexp.MustCompile(`^[0-9]+$`), "0 or more"}

// dockerForms are the forms that dockerd --validate of Docker 26 demands, by key.
var dockerForms = map[string]dockerForm{
	"log-level":             {regexp.MustCompile(`(?i)^(trace|debug|info|warn|error|fatal|panic)?$`), "debug, info, warn, error or fatal"},
	"log-format":            {regexp.MustCompile(`^(text|json)?$`), "text or json"},
	"default-ipc-mode":      {regexp.MustCompile(`^(private|shareable)?$`), "private or shareable"},
	"default-cgroupns-mode": {regexp.MustCompile(`^(private|host)?$`), "private or host"},
	"default-shm-size":      {regexp.MustCompile(`(?i)^[0-9]+(\.[0-9]+)? ?[kmgtp]?i?b?$`), "a size such as 64M"},
	"labels":                {regexp.MustCompile(`^[^=]+=`), "KEY=VALUE"},
	"dns":                   {regexp.MustCompile(`^([0-9]+\.){3}[0-9]+$|:`), "IP addresses"},
	"mtu":                   notNegative, "max-concurrent-downloads": notNegative, "max-concurrent-uploads": notNegative,
	"max-download-attempts": notNegative,
}

// Rule: docker.daemon has only keys of daemon.json, with values of the right type and form. The values of log-opts are strings.
// Docker does not start otherwise. The key may be one of another version (a warning).
func ruleDockerKey(c *checker, m plan.Machine) {
	daemon, version := changed(m, "docker"), m.Profile.RuntimeVersionWith(m.Target.Packages.Extra)
	first := strings.HasPrefix(version, "19.") || strings.HasPrefix(version, "20.")
	for key, value := range spec.InOrder(daemon.Value) {
		right, known := dockerTypes()[key]
		switch at := daemon.Where(key); {
		case !known || (first && slices.Contains(notInFirstDocker, key)):
			instead := "remove it, unless your Docker is newer and supports it"
			if near := problem.Nearest(key, slices.Sorted(maps.Keys(dockerTypes()))); near != "" && !known {
				instead = "did you mean " + near + "?"
			}
			c.warn(at, instead, "Docker does not start with a key that it does not know, such as %s", key)
		case key == "graph":
			c.warn(at, "use data-root", "newer versions of Docker do not start with this old name of data-root")
		case right == "":
		case typeName(value) != right:
			c.refuse(at, "use "+right, "%s is %s, and Docker does not start with it", key, typeName(value))
		case key == "default-ulimits":
			c.checkDockerItems(daemon, key, "a mapping", "use {Name: %[1]s, Soft: %[2]v, Hard: %[2]v}")
		case key == "log-opts":
			c.checkDockerItems(daemon, key, "a string", `use "%[2]v", in quotes`)
		default:
			if text, found := dockerForms[key].misfit(value); found {
				c.refuse(at, "use "+dockerForms[key].instead, "Docker does not start with %s %.40q", key, text)
			}
		}
	}
}

// misfit returns the first text in a value that does not have the form.
func (f dockerForm) misfit(value any) (text string, found bool) {
	items, list := value.([]any)
	if !list {
		items = []any{value}
	}
	for _, item := range items {
		if text = fmt.Sprint(item); f.fits != nil && !f.fits.MatchString(text) {
			return text, true
		}
	}
	return "", false
}

// checkDockerItems refuses values of another type in a mapping of daemon.json. instead is the advice, for a key and its
// value.
func (c *checker) checkDockerItems(daemon plan.ComponentConfig, mapping, right, instead string) {
	for key, item := range spec.InOrder(daemon.Value, mapping) {
		if typeName(item) != right {
			c.refuse(daemon.Where(mapping, key), fmt.Sprintf(instead, key, item),
				"each value of %s is %s, and Docker does not start with %s", mapping, right, typeName(item))
		}
	}
}

var (
	// dockerStart finds the command with which a drop-in starts Docker, and ownHosts its sockets there.
	dockerStart = regexp.MustCompile(`(?m)^\s*ExecStart\s*=\s*\S*dockerd\b((?:[^\\\n]|\\.|\\\n)*)`)
	ownHosts    = regexp.MustCompile(`\s(-H|--host)\b`)
)

// Rule: docker.daemon has no hosts, unless a drop-in starts Docker without -H. The service of packages names the socket there, and
// Docker does not start with both.
func ruleDockerHosts(c *checker, m plan.Machine) {
	daemon := changed(m, "docker")
	if decode.Inside(daemon.Value, "hosts") == nil {
		return
	}
	frees := func(f node.File) bool {
		start := dockerStart.FindSubmatch(f.Contents)
		return strings.Contains(f.Path, "/docker.service") && start != nil && !ownHosts.Match(start[1])
	}
	if !slices.ContainsFunc(m.AllFiles(), frees) {
		c.refuse(daemon.Where("hosts"), "remove it; the systemd service sets the socket", "hosts is set by Muster")
	}
}

// Rule: docker.daemon has no setting with which Docker loses images, or starts no pods in the machine's network (a warning).
func ruleDockerSetting(c *checker, m plan.Machine) {
	daemon := changed(m, "docker")
	const empty = "images that containerd stores for Docker may stay empty after a power cut"
	if daemon.Value != nil && decode.Inside(daemon.Value, "storage-driver") == nil { // from Docker 29 on
		c.warn(daemon.Where("storage-driver"), "remove it", empty)
	}
	if decode.Inside(daemon.Value, "features", "containerd-snapshotter") == true {
		c.warn(daemon.Where("features", "containerd-snapshotter"), "remove it", empty)
	}
	if user, _ := decode.Inside(daemon.Value, "userns-remap").(string); user != "" {
		c.warn(daemon.Where("userns-remap"), "remove it",
			"Docker starts no pods in the machine's network with it, and so no control plane and no kube-proxy")
	}
}

// dockerTypes returns the type of each key's value. It is "" for a key that only other versions than Docker 26 have.
var dockerTypes = sync.OnceValue(func() map[string]string {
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
