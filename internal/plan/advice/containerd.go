package advice

import (
	_ "embed" // of containerd-keys.txt
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/plan"
	"muster/internal/spec"
)

// containerdRules check containerd's configuration on machines for which the spec patches it.
var containerdRules = []func(*checker, plan.Machine){ruleContainerdConfigKeysValid, ruleContainerdSocketMatchesKubelet,
	ruleContainerdPluginNamesValid,
	ruleCRIPluginsMatchConfigVersion, ruleNoRegistryTLSInContainerdConfig, ruleContainerdRuntimesValid}

// criRuntimePluginName returns the ID of the plugin that configures runtimes, which depends on the version of
// config.toml.
func criRuntimePluginName(config plan.ComponentConfig) string {
	if fmt.Sprint(decode.Inside(config.Unpatched, "version")) == "3" {
		return plan.CRIRuntimePlugin
	}
	return plan.CRIGRPCPlugin
}

// containerdKeysFile has one line for each key of config.toml: the config version, the value's type, and the key path.
// It is derived from the output of "containerd config default" in containerd 1.6 and 2.
//
//go:embed containerd-keys.txt
var containerdKeysFile string

// containerdKeyTypes returns the value type of each config.toml key. The map's keys are the config version and the key
// path, joined with spaces.
var containerdKeyTypes = sync.OnceValue(func() map[string]string {
	types := map[string]string{}
	for line := range strings.Lines(containerdKeysFile) {
		words := strings.Fields(line)
		types[words[0]+" "+strings.Join(words[2:], " ")] = "a " + words[1]
	}
	return types
})

// freeFormTables are the config.toml tables whose keys the user chooses.
var freeFormTables = []string{"plugins", "runtimes", "options", "configs", "mirrors", "headers", "stream_processors", "proxy_plugins",
	"timeouts", "runtime_config"}

// Rule: Values in containerd.config must have the types that containerd expects, or containerd does not start. An
// unknown key that resembles a known key gets a warning, because containerd ignores unknown keys.
func ruleContainerdConfigKeysValid(c *checker, m plan.Machine) {
	config := patchedRuntimeConfig(m, "containerd")
	version := fmt.Sprint(decode.Inside(config.Unpatched, "version"))
	var check func(value any, path []string)
	check = func(value any, path []string) {
		for key, inner := range spec.InOrder(value) {
			below := append(slices.Clip(path), key)
			parent := strings.Join(append([]string{version}, path...), " ")
			wantType, known := containerdKeyTypes()[parent+" "+key]
			switch {
			case known && describeType(inner) != wantType:
				c.reportError(config.PositionOf(below...), "use "+wantType, "%s is %s, and containerd does not start with it", key,
					describeType(inner))
			case !known && (len(path) == 0 || !slices.Contains(freeFormTables, path[len(path)-1])):
				if near := suggestContainerdKey(parent, key); near != "" {
					c.warn(config.PositionOf(below...), "did you mean "+near+"?", "containerd ignores the key %s", key)
				}
			default:
				check(inner, below)
			}
		}
	}
	check(config.Value, nil)
}

// suggestContainerdKey returns the known key in a table that is most similar to an unknown key. It returns "" if the
// key exists in any other table, because a later containerd may accept it in this table too.
func suggestContainerdKey(mapping, unknown string) string {
	var keys []string
	for _, path := range slices.Sorted(maps.Keys(containerdKeyTypes())) {
		if strings.HasSuffix(path, " "+unknown) {
			return ""
		}
		if key, in := strings.CutPrefix(path, mapping+" "); in && !strings.Contains(key, " ") {
			keys = append(keys, key)
		}
	}
	return problem.Nearest(unknown, keys)
}

// describeType returns a value's type as the tables of containerd and Docker keys spell it, such as "a string".
func describeType(value any) string {
	switch value.(type) {
	case bool:
		return "a boolean"
	case string:
		return "a string"
	case []any, []string:
		return "a list"
	case map[string]any:
		return "a mapping"
	default:
		return "a number"
	}
}

// Rule: grpc.address in containerd.config must be the socket that the kubelet connects to.
func ruleContainerdSocketMatchesKubelet(c *checker, m plan.Machine) {
	config := patchedRuntimeConfig(m, "containerd")
	address, _ := decode.Inside(config.Value, "grpc", "address").(string)
	join := componentConfig(m, "kubeadm") // the first YAML document is JoinConfiguration
	socket, _ := decode.Inside(join.Value, "nodeRegistration", "criSocket").(string)
	socket = strings.TrimPrefix(socket, "unix://")
	if address == "" || strings.TrimPrefix(address, "/var") == strings.TrimPrefix(socket, "/var") ||
		commandOrUnitMentions(m, address) { // a command may create a symlink to the socket
		return
	}
	c.reportError(config.PositionOf("grpc", "address"), "remove it, or set kubernetes: {criSocket: unix://"+address+"} as well",
		"the kubelet of %s does not find containerd at this socket", m.Config.Name)
}

// fullPluginNamePattern matches a fully qualified plugin name, which config.toml requires since version 2.
var fullPluginNamePattern = regexp.MustCompile(`^[^.]+(\.[^.]+){3,}$`)

// Rule: containerd.config must use fully qualified plugin names, also in disabled_plugins. With a short name,
// containerd 1.x does not start, and 2.x ignores the settings. The CRI plugins must not be disabled, because the
// kubelet needs them to start pods.
func ruleContainerdPluginNamesValid(c *checker, m plan.Machine) {
	config := patchedRuntimeConfig(m, "containerd")
	check := func(name string, at problem.At) {
		instead := "use the full name, such as io.containerd.snapshotter.v1.btrfs"
		if name == "cri" {
			instead = "use " + criRuntimePluginName(config)
		}
		if !fullPluginNamePattern.MatchString(name) {
			c.reportError(at, instead, "containerd has no plugin %q", name)
		}
	}
	for name := range spec.InOrder(config.Value, "plugins") {
		check(name, config.PositionOf("plugins", name))
	}
	disabled, _ := decode.Inside(config.Value, "disabled_plugins").([]any)
	for _, entry := range disabled {
		name, at := fmt.Sprint(entry), config.PositionOf("disabled_plugins")
		if slices.Contains([]string{"cri", plan.CRIGRPCPlugin, plan.CRIRuntimePlugin, plan.CRIImagesPlugin}, name) {
			c.reportError(at, "remove it", "without the plugin %s the kubelet starts no pods", name)
		}
		check(name, at)
	}
}

// criStreamingKeys are the only keys that plan.CRIGRPCPlugin has in version 3 of config.toml. Source: ServerConfig in
// internal/cri/config of containerd 2.1.
var criStreamingKeys = []string{"disable_tcp_service", "stream_server_address", "stream_server_port", "stream_idle_timeout",
	"enable_tls_streaming", "x509_key_pair_streaming"}

// Rule: containerd.config must put CRI settings under the plugins that the machine's containerd reads. containerd 1.x
// lacks the plugins of config version 3. In config version 3, the CRI plugin of version 2 accepts only streaming
// settings.
func ruleCRIPluginsMatchConfigVersion(c *checker, m plan.Machine) {
	config := patchedRuntimeConfig(m, "containerd")
	if criRuntimePluginName(config) == plan.CRIGRPCPlugin {
		for _, name := range []string{plan.CRIRuntimePlugin, plan.CRIImagesPlugin} {
			// containerd 2.x reads these plugins even in version 2 of config.toml.
			old := strings.HasPrefix(m.Profile.RuntimeVersionWith(m.Target.Packages.Extra), "1.")
			if old && decode.Inside(config.Value, "plugins", name) != nil {
				c.reportError(config.PositionOf("plugins", name), "use "+plan.CRIGRPCPlugin,
					"version 2 of containerd's file, which the profile writes, does not have the plugin %s", name)
			}
		}
		return
	}
	for key := range spec.InOrder(config.Value, "plugins", plan.CRIGRPCPlugin) {
		if !slices.Contains(criStreamingKeys, key) {
			c.reportError(config.PositionOf("plugins", plan.CRIGRPCPlugin, key),
				"move it under "+plan.CRIRuntimePlugin+", or under "+plan.CRIImagesPlugin+" if it is about images",
				"version 3 of containerd's file, which the profile writes, ignores %s here", key)
		}
	}
}

// Rule: containerd.config must not set tls for a registry, because Muster sets config_path. If both are set,
// containerd 1.x does not start its CRI plugin, and 2.x ignores tls. Setting auth for a registry is allowed.
func ruleNoRegistryTLSInContainerdConfig(c *checker, m plan.Machine) {
	config := patchedRuntimeConfig(m, "containerd")
	for _, plugin := range []string{plan.CRIGRPCPlugin, plan.CRIImagesPlugin} {
		path := []string{"plugins", plugin, "registry", "configs"}
		for registry, settings := range spec.InOrder(config.Value, path...) {
			if decode.Inside(settings, "tls") != nil {
				c.reportError(config.PositionOf(append(path, registry, "tls")...), "remove it, and set ca or insecure under registries",
					"containerd does not accept tls here")
			}
		}
	}
}

// Rule: Each additional runtime in containerd.config needs a runtime_type. A runtime that uses the runc shim must use
// the systemd cgroup driver, as the kubelet does. default_runtime_name must name a defined runtime, or the CRI plugin
// does not start. The last check is skipped if the config imports files, which may define more runtimes.
func ruleContainerdRuntimesValid(c *checker, m plan.Machine) {
	config := patchedRuntimeConfig(m, "containerd")
	path := []string{"plugins", criRuntimePluginName(config), "containerd"}
	runtimes := nestedMap(config.Value, append(path, "runtimes")...)
	for name := range spec.InOrder(runtimes) {
		kind, typed := decode.Inside(runtimes[name], "runtime_type").(string)
		at := config.PositionOf(append(path, "runtimes", name)...)
		switch {
		case name == "runc": // Muster configures runc, and the rules in runtime.go check it
		case !typed:
			c.reportError(at, "add runtime_type: io.containerd.runc.v2 and options: {SystemdCgroup: true} to it",
				"containerd cannot start the runtime %s without its type", name)
		case strings.HasPrefix(kind, "io.containerd.runc.") && decode.Inside(runtimes[name], "options", "SystemdCgroup") != true:
			c.reportError(at, "add options: {SystemdCgroup: true} to it", "the runtime %s has another cgroup driver than the kubelet", name)
		}
	}
	defaultRuntime, _ := decode.Inside(config.Value, append(path, "default_runtime_name")...).(string)
	if defaultRuntime != "" && defaultRuntime != "runc" && runtimes[defaultRuntime] == nil &&
		decode.Inside(config.Value, "imports") == nil {
		c.reportError(config.PositionOf(append(path, "default_runtime_name")...),
			"next to it, add runtimes: {"+defaultRuntime+": {runtime_type: io.containerd.runc.v2, options: {SystemdCgroup: true}}}, with "+
				"the options that it needs", "containerd has no runtime %q", defaultRuntime)
	}
}
