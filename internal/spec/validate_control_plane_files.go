package spec

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/kube"
)

// The rules in this file check the files that control plane components read at startup.
var controlPlaneFileRules = []func(*validator){ruleAPIServerFieldsTakeEffect, ruleComponentFilesExist, ruleComponentFilePathsAbsolute,
	ruleFilesReferencedByConfigExist,
	ruleSchedulerConfigHasKubeconfig}

// isInputFileFlag reports whether a flag names a file that a control plane component reads at startup.
func isInputFileFlag(flag string) bool {
	use := kube.FlagPathUse(flag)
	return use == kube.ReadsFile || use == kube.ReadsKeyPair
}

// forEachConfigFile calls f for each file in the spec that a flag of a control plane component refers to.
func (v *validator) forEachConfigFile(f func(c component, flag string, file File, t Target)) {
	if v.patchesPods() {
		return
	}
	for _, c := range v.components() {
		v.forEachComponentConfigFile(c, func(flag string, file File, t Target) { f(c, flag, file, t) })
	}
}

func (v *validator) forEachComponentConfigFile(c component, f func(flag string, file File, t Target)) {
	for _, arg := range c.args.Entries {
		if c.block == "" || !isInputFileFlag(arg.Key) {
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

// Rule: File paths in the flags of control plane components must be absolute. The components run in containers, where
// a relative path does not resolve.
func ruleComponentFilePathsAbsolute(v *validator) {
	for _, c := range v.components() {
		for _, arg := range c.args.Entries {
			if file := arg.Value; c.block != "" && isInputFileFlag(arg.Key) && !path.IsAbs(file.V) && path.Ext(file.V) != "" {
				v.programErrorf(file.At, "use its path on the machine, such as /etc/kubernetes/"+path.Base(file.V)+
					", and the file under controlPlane: {files: [...]}", "%s does not start: %s is not a whole path", c.name, file.V)
			}
		}
	}
}

// Rule: Each file that a flag of a control plane component refers to should exist on every control plane. Otherwise
// the component does not start (a warning).
func ruleComponentFilesExist(v *validator) {
	for _, c := range v.components() {
		for _, arg := range c.args.Entries {
			if c.block == "" || !isInputFileFlag(arg.Key) || v.patchesPods() {
				continue
			}
			for _, file := range splitCertKeyPaths(arg.Value.V) { // tls-sni-cert-key names a certificate and its key
				for _, t := range v.targets {
					v.checkFileExists(c, t, arg.Value.At, "its flag "+arg.Key, file)
				}
			}
		}
	}
}

// checkFileExists warns if a control plane lacks a file that a flag or config refers to. file is the path inside the
// component's container.
func (v *validator) checkFileExists(c component, t Target, at At, referrer, file string) {
	if place := v.onMachine(c.block, file); t.IsControlPlane() && !v.mayHaveFile(t, place) {
		instead := fmt.Sprintf("add controlPlane: {files: [{path: %s, source: ./%s}]}", place, path.Base(place))
		if !v.seesItself(c, file) {
			instead += "; if their image has it, mount it with " + c.block + ".extraVolumes in the patch of ClusterConfiguration"
		}
		v.warnf(at, instead, "%s does not start on %s: %s names %s, which is not there", c.name, t.Name.V, referrer, place)
	}
}

// osImageDirs are directories whose files come from the OS image or from packages.
var osImageDirs = []string{"/dev", "/proc", "/sys", "/usr", "/bin", "/lib", "/etc/ssl", "/etc/pki", "/etc/ca-certificates"}

// kubeadmPKIFiles are the files that kubeadm writes to certificatesDir.
var kubeadmPKIFiles = []string{
	"ca.crt", "ca.key", "apiserver.crt", "apiserver.key", "apiserver-kubelet-client.crt", "apiserver-kubelet-client.key",
	"apiserver-etcd-client.crt", "apiserver-etcd-client.key", "front-proxy-ca.crt", "front-proxy-ca.key", "front-proxy-client.crt",
	"front-proxy-client.key", "sa.key", "sa.pub", "etcd/ca.crt", "etcd/ca.key", "etcd/server.crt", "etcd/server.key", "etcd/peer.crt",
	"etcd/peer.key", "etcd/healthcheck-client.crt", "etcd/healthcheck-client.key",
}

// kubeadmKubeconfigFiles are the kubeconfigs that kubeadm and the kubelet write to /etc/kubernetes.
var kubeadmKubeconfigFiles = []string{"admin.conf", "super-admin.conf", "kubelet.conf", "bootstrap-kubelet.conf", "controller-manager.conf",
	"scheduler.conf"}

// mayHaveFile reports whether a file may exist on the machine when kubeadm runs. This includes files that the OS image
// may provide.
func (v *validator) mayHaveFile(t Target, file string) bool {
	return !path.IsAbs(file) || v.isKubeadmPKIFile(file) || t.mayWriteFile(file) ||
		(v.Spec.Kubernetes.EncryptSecrets.V && file == v.Spec.Kubernetes.encryptionConfigPath()) ||
		(path.Dir(file) == "/etc/kubernetes" && slices.Contains(kubeadmKubeconfigFiles, path.Base(file))) ||
		slices.ContainsFunc(osImageDirs, func(dir string) bool { return inTree(file, dir) }) ||
		slices.ContainsFunc(t.AllFiles(), func(f File) bool { return f.Path.V == file })
}

// isKubeadmPKIFile reports whether a path is one of the files that kubeadm writes to certificatesDir.
func (v *validator) isKubeadmPKIFile(file string) bool {
	inside, below := strings.CutPrefix(file, v.Spec.Kubernetes.CertificatesDir.V+"/")
	return below && slices.Contains(kubeadmPKIFiles, inside)
}

// mayWriteFile reports whether one of the machine's commands or units mentions a file, and so may create it before
// kubeadm runs.
func (t Target) mayWriteFile(file string) bool {
	named := func(text Value[string]) bool {
		return strings.Contains(text.V, file) || strings.Contains(text.V, path.Dir(file)+"/ ")
	}
	return slices.ContainsFunc(t.CommandsBeforeKubeadm(), named) ||
		slices.ContainsFunc(t.AllUnits(), func(u Unit) bool { return named(u.Contents) })
}

// nonCommentLinePattern matches a line that is neither blank nor a comment.
var nonCommentLinePattern = regexp.MustCompile(`(?m)^\s*[^#\s]`)

// configFileRefPattern captures the file paths in a component's config.
var configFileRefPattern = regexp.MustCompile(
	`\b(kubeconfig|kubeConfigFile|path|certificate-authority|client-certificate|client-key)"?:\s*["']?` +
		`([^\s"',}\]]+\.[a-z]+)`)

// configSocketRefPattern captures the socket paths in a component's config, such as a KMS endpoint. It skips abstract
// sockets (@NAME), which are not files and are reachable from the host network.
var configSocketRefPattern = regexp.MustCompile(`\b(endpoint|udsName)"?:\s*["']?(?:unix://)?(/[^@\s"',}\]][^\s"',}\]]*)`)

// findReferencedPaths returns the files and sockets that a config file refers to, as paths inside the component's
// container. at is the config file's path in the container.
func (v *validator) findReferencedPaths(config File, at string) (files, sockets []string) {
	text := v.fileContents(config)
	for _, named := range configFileRefPattern.FindAllStringSubmatch(text, -1) {
		file := named[2]
		if !path.IsAbs(file) {
			file = path.Join(path.Dir(at), file)
		}
		files = append(files, file)
	}
	for _, named := range configSocketRefPattern.FindAllStringSubmatch(text, -1) {
		sockets = append(sockets, named[2])
	}
	return files, sockets
}

// Rule: Files that a control plane component's config file refers to, such as the files of admission plugins and
// webhooks, should exist on every control plane (a warning).
func ruleFilesReferencedByConfigExist(v *validator) {
	v.forEachConfigFile(func(c component, flag string, config File, t Target) {
		place, _ := c.args.Get(flag)
		files, _ := v.findReferencedPaths(config, place.V)
		for _, inner := range files {
			v.checkFileExists(c, t, place.At, place.V, inner)
		}
	})
}

// Rule: The scheduler's config file should set clientConnection.kubeconfig, because the scheduler ignores its
// kubeconfig flag if it has a config file (a warning).
func ruleSchedulerConfigHasKubeconfig(v *validator) { // Source: ApplyTo in cmd/kube-scheduler/app/options
	v.forEachConfigFile(func(c component, flag string, file File, _ Target) {
		place, _ := c.args.Get(flag)
		text := v.fileContents(file)
		if c.block == "scheduler" && flag == "config" && strings.Contains(text, "KubeSchedulerConfiguration") &&
			!strings.Contains(text, "kubeconfig") {
			v.warnf(place.At, "add clientConnection: {kubeconfig: /etc/kubernetes/scheduler.conf} to the file",
				"kube-scheduler does not start: %s names no kubeconfig", place.V)
		}
	})
}
