package spec

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/kube"
)

// The rules of this file are about the files that control plane programs read when they start.
var controlPlaneFileRules = []func(*validator){ruleAPIServerFields, ruleComponentFileThere, ruleComponentFilePath, ruleFileInConfig,
	ruleSchedulerConfig}

// readsFile reports whether a flag of a control plane program names a file which the program reads when it starts.
func readsFile(flag string) bool {
	use := kube.FlagPath(flag)
	return use == kube.ReadsFile || use == kube.ReadsPair
}

// configs calls f with each file that the flags of control plane programs name and that the spec has.
func (v *validator) configs(f func(c component, flag string, file File, t Target)) {
	if v.patchesPods() {
		return
	}
	for _, c := range v.components() {
		v.configsOf(c, func(flag string, file File, t Target) { f(c, flag, file, t) })
	}
}

func (v *validator) configsOf(c component, f func(flag string, file File, t Target)) {
	for _, arg := range c.args.Entries {
		if c.block == "" || !readsFile(arg.Key) {
			continue
		}
		for _, t := range v.targets {
			for _, file := range t.AllFiles() {
				if t.IsControlPlane() && file.Path.V == v.onMachine(c.block, arg.Value.V) {
					f(arg.Key, file, t)
				}
			}
		}
	}
}

// Rule: A flag of a control plane program names a file by its whole path. The program runs in a container and does not
// find other paths.
func ruleComponentFilePath(v *validator) {
	for _, c := range v.components() {
		for _, arg := range c.args.Entries {
			if file := arg.Value; c.block != "" && readsFile(arg.Key) && !path.IsAbs(file.V) && path.Ext(file.V) != "" {
				v.programErrorf(file.At, "use its path on the machine, such as /etc/kubernetes/"+path.Base(file.V)+
					", and the file under controlPlane: {files: [...]}", "%s does not start: %s is not a whole path", c.name, file.V)
			}
		}
	}
}

// Rule: Every control plane has the files that its programs read when they start. Without such a file the program
// does not start (a warning).
func ruleComponentFileThere(v *validator) {
	for _, c := range v.components() {
		for _, arg := range c.args.Entries {
			if c.block == "" || !readsFile(arg.Key) || v.patchesPods() {
				continue
			}
			for _, file := range pairOf(arg.Value.V) { // tls-sni-cert-key names a certificate and its key
				for _, t := range v.targets {
					v.checkFileThere(c, t, arg.Value.At, "its flag "+arg.Key, file)
				}
			}
		}
	}
}

// checkFileThere warns if a control plane lacks a file that a flag or configuration names by its path in the program's container.
func (v *validator) checkFileThere(c component, t Target, at At, namer, file string) {
	if place := v.onMachine(c.block, file); t.IsControlPlane() && !v.hasFile(t, place) {
		instead := fmt.Sprintf("add controlPlane: {files: [{path: %s, source: ./%s}]}", place, path.Base(place))
		if !v.seesItself(c, file) {
			instead += "; if their image has it, mount it with " + c.block + ".extraVolumes in the patch of ClusterConfiguration"
		}
		v.warnf(at, instead, "%s does not start on %s: %s names %s, which is not there", c.name, t.Name.V, namer, place)
	}
}

// imageFolders are folders whose files come with the image or a package.
var imageFolders = []string{"/dev", "/proc", "/sys", "/usr", "/bin", "/lib", "/etc/ssl", "/etc/pki", "/etc/ca-certificates"}

// kubeadmFiles are the files that kubeadm writes into certificatesDir.
var kubeadmFiles = []string{
	"ca.crt", "ca.key", "apiserver.crt", "apiserver.key", "apiserver-kubelet-client.crt", "apiserver-kubelet-client.key",
	"apiserver-etcd-client.crt", "apiserver-etcd-client.key", "front-proxy-ca.crt", "front-proxy-ca.key", "front-proxy-client.crt",
	"front-proxy-client.key", "sa.key", "sa.pub", "etcd/ca.crt", "etcd/ca.key", "etcd/server.crt", "etcd/server.key", "etcd/peer.crt",
	"etcd/peer.key", "etcd/healthcheck-client.crt", "etcd/healthcheck-client.key",
}

// kubeconfigs are the files that kubeadm and the kubelet write into /etc/kubernetes.
var kubeconfigs = []string{"admin.conf", "super-admin.conf", "kubelet.conf", "bootstrap-kubelet.conf", "controller-manager.conf",
	"scheduler.conf"}

// hasFile reports whether a machine may have a file when kubeadm runs. The image may bring it.
func (v *validator) hasFile(t Target, file string) bool {
	return !path.IsAbs(file) || v.madeByKubeadm(file) || t.mayWrite(file) ||
		(v.Spec.Kubernetes.EncryptSecrets.V && file == v.Spec.Kubernetes.encryptionPath()) ||
		(path.Dir(file) == "/etc/kubernetes" && slices.Contains(kubeconfigs, path.Base(file))) ||
		slices.ContainsFunc(imageFolders, func(folder string) bool { return inTree(file, folder) }) ||
		slices.ContainsFunc(t.AllFiles(), func(f File) bool { return f.Path.V == file })
}

// madeByKubeadm reports whether a path is one of kubeadmFiles.
func (v *validator) madeByKubeadm(file string) bool {
	inside, below := strings.CutPrefix(file, v.Spec.Kubernetes.CertificatesDir.V+"/")
	return below && slices.Contains(kubeadmFiles, inside)
}

// mayWrite reports whether a command or unit of the machine names a file, and so may write it before kubeadm runs.
func (t Target) mayWrite(file string) bool {
	named := func(text Value[string]) bool {
		return strings.Contains(text.V, file) || strings.Contains(text.V, path.Dir(file)+"/ ")
	}
	return slices.ContainsFunc(t.CommandsBeforeKubeadm(), named) ||
		slices.ContainsFunc(t.AllUnits(), func(u Unit) bool { return named(u.Contents) })
}

// hasText finds a line that is not a comment.
var hasText = regexp.MustCompile(`(?m)^\s*[^#\s]`)

// namedInConfig finds the files that the configuration of a program names.
var namedInConfig = regexp.MustCompile(`\b(kubeconfig|kubeConfigFile|path|certificate-authority|client-certificate|client-key)"?:\s*["']?` +
	`([^\s"',}\]]+\.[a-z]+)`)

// socketInConfig finds the sockets that the configuration of a program names, as that of encryption by KMS does. A name with @ is no file:
// all programs in the machine's network reach it.
var socketInConfig = regexp.MustCompile(`\b(endpoint|udsName)"?:\s*["']?(?:unix://)?(/[^@\s"',}\]][^\s"',}\]]*)`)

// namedIn returns the files and sockets that a configuration names, by their paths in the program's container. at is the path
// of the configuration there.
func (v *validator) namedIn(config File, at string) (files, sockets []string) {
	text := v.contentsOf(config)
	for _, named := range namedInConfig.FindAllStringSubmatch(text, -1) {
		file := named[2]
		if !path.IsAbs(file) {
			file = path.Join(path.Dir(at), file)
		}
		files = append(files, file)
	}
	for _, named := range socketInConfig.FindAllStringSubmatch(text, -1) {
		sockets = append(sockets, named[2])
	}
	return files, sockets
}

// Rule: A file that the configuration of a control plane program names is there too. Admission plugins and webhooks have such
// files (a warning).
func ruleFileInConfig(v *validator) {
	v.configs(func(c component, flag string, config File, t Target) {
		place, _ := c.args.Get(flag)
		files, _ := v.namedIn(config, place.V)
		for _, inner := range files {
			v.checkFileThere(c, t, place.At, place.V, inner)
		}
	})
}

// Rule: The scheduler's configuration names the scheduler's kubeconfig, because the scheduler ignores that flag if it
// has a configuration (a warning).
func ruleSchedulerConfig(v *validator) { // Source: ApplyTo in cmd/kube-scheduler/app/options
	v.configs(func(c component, flag string, file File, _ Target) {
		place, _ := c.args.Get(flag)
		text := v.contentsOf(file)
		if c.block == "scheduler" && flag == "config" && strings.Contains(text, "KubeSchedulerConfiguration") &&
			!strings.Contains(text, "kubeconfig") {
			v.warnf(place.At, "add clientConnection: {kubeconfig: /etc/kubernetes/scheduler.conf} to the file",
				"kube-scheduler does not start: %s names no kubeconfig", place.V)
		}
	})
}
