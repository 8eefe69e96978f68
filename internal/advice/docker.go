package advice

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/problem"
	"muster/internal/spec"
)

var dockerRules = []func(*checker, plan.Machine){ruleDockerKey, ruleDockerHosts, ruleDockerSetting, ruleCRIDockerd}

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

// Rule: docker.daemon has only keys of daemon.json, with values of the right type and form. The values of log-opts are strings.
// Docker does not start otherwise. The key may be one of another version (a warning).
func ruleDockerKey(c *checker, m plan.Machine) {
	daemon := changed(m, "docker")
	settings := mappingIn(daemon.Value)
	version := m.Profile.RuntimeVersion.V
	first := strings.HasPrefix(version, "19.") || strings.HasPrefix(version, "20.")
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		value, at, right, all := settings[key], daemon.Where(key), "", slices.Concat(olderDockerKeys, newerDockerKeys)
		for kind, keys := range spec.DockerKeys {
			if names := strings.Fields(keys); slices.Contains(names, key) {
				right = kind
			} else {
				all = append(all, names...)
			}
		}
		slices.Sort(all)
		switch near := problem.Nearest(key, all); {
		case first && slices.Contains(notInFirstDocker, key) || right == "" && !slices.Contains(all, key) && near == "":
			c.warn(at, "leave it out, unless your Docker is newer and has it",
				"Docker does not start with a key that it does not know, such as %s", key)
		case right == "" && !slices.Contains(all, key):
			c.warn(at, "did you mean "+near+"?", "Docker does not start with a key that it does not know, such as %s", key)
		case key == "graph":
			c.warn(at, "write data-root", "newer versions of Docker do not start with this old name of data-root")
		case right == "": // Docker 26 does not have it, and others do
		case typeName(value) != right:
			c.refuse(at, "write "+right, "%s is %s, and Docker does not start with it", key, typeName(value))
		case key == "default-ulimits":
			c.checkDockerItems(daemon, key, "a mapping", "write {Name: %[1]s, Soft: %[2]v, Hard: %[2]v}")
		case key == "log-opts":
			c.checkDockerItems(daemon, key, "a string", `write "%[2]v", in quotes`)
		default:
			if text, found := dockerForms[key].misfit(value); found {
				c.refuse(at, "write "+dockerForms[key].instead, "Docker does not start with %s %.40q", key, text)
			}
		}
	}
}

// checkDockerItems refuses values of another type in a mapping of daemon.json. instead is the advice, for a key and its
// value.
func (c *checker) checkDockerItems(daemon plan.Document, mapping, right, instead string) {
	items := mappingIn(daemon.Value, mapping)
	for _, key := range slices.Sorted(maps.Keys(items)) {
		if item := items[key]; typeName(item) != right {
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
	frees := func(contents string) bool {
		start := dockerStart.FindStringSubmatch(contents)
		return start != nil && !ownHosts.MatchString(start[1])
	}
	for _, unit := range m.Config.Units {
		if unit.Name == "docker.service" && (frees(unit.Contents) ||
			slices.ContainsFunc(unit.DropIns, func(d node.DropIn) bool { return frees(d.Contents) })) {
			return
		}
	}
	inFolder := func(f node.File) bool {
		return strings.Contains(f.Path, "/docker.service") && frees(string(f.Contents))
	}
	if !slices.ContainsFunc(m.Config.Files, inFolder) {
		c.refuse(daemon.Where("hosts"), "leave it out; the socket is the service's", "hosts is set by muster")
	}
}

// Rule: docker.daemon has no setting with which Docker does not start, loses images, or starts no pods in the machine's network (a
// warning).
func ruleDockerSetting(c *checker, m plan.Machine) {
	daemon := changed(m, "docker")
	if daemon.Value == nil {
		return
	}
	get := func(keys ...string) any { return decode.Inside(daemon.Value, keys...) }
	storage, driver, runtime := get("storage-driver"), get("log-driver"), fmt.Sprint(get("default-runtime"))
	const empty = "images that containerd stores for Docker may stay empty after a power cut"
	for _, setting := range []struct {
		keys          string
		wrong         bool
		what, instead string
	}{
		{"storage-driver", storage == "aufs", "Docker does not start: Linux has no aufs", "leave it out"},
		{"storage-driver", storage == nil, empty, "leave it out"}, // from Docker 29 on
		{"features containerd-snapshotter", get("features", "containerd-snapshotter") == true, empty, "leave it out"},
		{"userns-remap", get("userns-remap") != nil && get("userns-remap") != "",
			"Docker starts no pods in the machine's network with it, and so no control plane and no kube-proxy", "leave it out"},
		{"default-runtime", get("default-runtime") != nil && runtime != "runc" && !strings.Contains(runtime, ".") && // a shim has dots
			get("runtimes", runtime) == nil, "Docker does not start: there is no runtime " + runtime,
			fmt.Sprintf("write runtimes: {%s: {path: PROGRAM}} as well", runtime)},
	} {
		if setting.wrong {
			c.warn(daemon.Where(strings.Fields(setting.keys)...), setting.instead, "%s", setting.what)
		}
	}
	for _, option := range []string{"max-size", "max-file", "compress"} {
		if driver != nil && !slices.Contains(plan.SizedLogs, fmt.Sprint(driver)) && get("log-opts", option) != nil {
			c.warn(daemon.Where("log-opts", option), "leave it out, or write log-driver: json-file",
				"Docker does not start: the log driver %s has no %s", driver, option)
		}
	}
}

// Rule: With Docker and Kubernetes 1.24 or later, the spec or the profile installs cri-dockerd. Without it the
// kubelet does not reach Docker (a warning).
func ruleCRIDockerd(c *checker, m plan.Machine) {
	if m.Runtime.Name != "docker" || m.Version.HasDockershim() || m.Target.Packages.Preinstalled.V ||
		m.Target.Kubernetes.CRISocket.Set {
		return
	}
	brought := slices.Concat(m.Profile.Brings(), decode.Strings(m.Target.Packages.Extra))
	for _, unit := range m.Target.Units.Items {
		brought = append(brought, unit.Name.V)
	}
	for _, file := range m.Target.Files.Items {
		brought = append(brought, file.Path.V)
	}
	if !slices.ContainsFunc(brought, func(name string) bool { return strings.Contains(name, "cri-docker") }) {
		c.warn(m.Target.Profile.At, "write its package under packages and its unit under units, or take a profile with containerd",
			"the kubelet of %s reaches Docker only through cri-dockerd, which nothing installs on %s", m.Version, m.Config.Name)
	}
}
