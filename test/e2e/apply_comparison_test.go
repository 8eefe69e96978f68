//go:build e2e

package e2e

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"unicode/utf8"

	"muster/test/support/history"
)

// This file compares two clusters. It reads disks and asks kubectl, and uses neither gen nor any of its code.

// clusterFacts describe a cluster. A key is a machine or "cluster", a kind, and a name: "w1 file /etc/hosts".
type clusterFacts map[string]string

// allowed has each difference between a cluster with a history and a new one that is no fault.
var allowed = []struct{ key, reason string }{
	{`file /etc/(passwd|shadow|group|gshadow)$`, "they are compared user by user"},
	{`file /etc/(passwd|shadow|group|gshadow|subuid|subgid)-$`, "it has the text from before the last change"},
	{`file /home/\w+/\.ssh/authorized_keys$`, "the order of keys means nothing; they are compared as a login"},
	{`file /etc/(machine-id|ssh/ssh_host_\w+\.pub)$`, "each machine makes its own"},
	{`file /etc/kubernetes/pki/sa\.pub$`, "each cluster makes its own"},
	{`^cp\d flag etcd --initial-cluster(-state)?$`, "it has the members at the time when this one joined, and etcd reads it only then"},
	{`(file|access) /etc/kubernetes/tmp(/|$)`, "kubeadm keeps old manifests there"},
	{`(file|access) /(root|home/\w+)/\.(kube/cache|cache|gnupg)(/|$)`, "programs keep their caches there"},
}

type leftover struct{ key, reason string }

// leftovers returns what the cluster with the history may have and the new one lack. If both have it, it is compared.
func leftovers(last history.Spec) []leftover {
	all := []leftover{
		{`^cp\d (file|access) /etc/muster/rendezvous/restore\.json$`, "by it the rendezvous keeps out revoked control planes"},
		{`access /(opt/team(/deep)?|etc/containerd/certs\.d)$`, "a folder stays when its last file has left the spec: others may use it"},
	}
	if !last.HasFormerUser() {
		const user = history.FormerUser
		all = append(all, leftover{`(file|access) /home/` + user + `(/|$)| account ` + user + `/`,
			"a removed user keeps the account and the home folder; their rights are compared as a login"})
	}
	return all
}

var (
	ofFounder = regexp.MustCompile(`^cp\d (file|access) /etc/kubernetes/super-admin\.conf$`)
	keptOut   = regexp.MustCompile(`^cluster policy \w+/muster-removed-(\w+)$`)
)

// whyOneLacks returns why only one of the clusters may have a fact.
func whyOneLacks(last history.Spec, key, old, fresh string) string {
	if match := ofFounder.FindStringSubmatch(key); match != nil && (match[1] == "file" || old+fresh == "-rw------- root:root") {
		return "only the control plane that has run kubeadm init has it"
	}
	if fresh != "" {
		return ""
	}
	if match := keptOut.FindStringSubmatch(key); match != nil && !slices.Contains(last.Nodes(), match[1]) {
		return "it keeps out a dead machine that no other has replaced"
	}
	for _, l := range leftovers(last) {
		if regexp.MustCompile(l.key).MatchString(key) {
			return l.reason
		}
	}
	return ""
}

// allowedLines has the lines in which a file may differ.
var allowedLines = []struct{ key, line, reason string }{
	{`/90-cloud-init-users$`, `^# Created by cloud-init`, "cloud-init writes the time"},
	{`(\.conf|/\.kube/config)$`, `^preferences: \{\}$`, "kubeadm before 1.34 writes this empty block into a kubeconfig"},
	{`^cp\d file /etc/kubernetes/kubelet\.conf$`, `^[ -]*(name|cluster|user|namespace|current-context): `,
		"kubeadm init and kubeadm join name the entries differently, and any control plane may found a cluster"},
	{`/kubeadm-flags\.env$`, `^--pod-infra-container-image=`, "no upgrade of kubeadm renews this flag, which the kubelet ignores"},
}

func compareClusters(t testing.TB, last history.Spec, old, fresh clusterFacts) {
	t.Helper()
	keys := slices.Concat(slices.Collect(maps.Keys(old)), slices.Collect(maps.Keys(fresh)))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		if old[key] == fresh[key] {
			continue
		}
		if ofSubordinates.MatchString(key) && withoutFormerUser(t, old[key]) == withoutFormerUser(t, fresh[key]) {
			t.Logf("%s may differ: the range of %s is compared as a part of the account", key, history.FormerUser)
			continue
		}
		reason := whyAllowed(key, old[key], fresh[key])
		if reason == "" && (old[key] == "" || fresh[key] == "") {
			reason = whyOneLacks(last, key, old[key], fresh[key])
		}
		if reason != "" {
			t.Logf("%s may differ: %s", key, reason)
			continue
		}
		t.Errorf("%s\n  with the history: %s\n  new: %s", key, linesOnlyIn(old[key], fresh[key]), linesOnlyIn(fresh[key], old[key]))
	}
}

var ofSubordinates = regexp.MustCompile(`file /etc/sub[ug]id$`)

// withoutFormerUser returns /etc/subuid or /etc/subgid as it would be if the former user had never existed. useradd gives
// each account the next free range, so the ranges of later accounts move down.
func withoutFormerUser(t testing.TB, text string) string {
	t.Helper()
	var others strings.Builder
	freed := 0
	for line := range strings.FieldsSeq(text) {
		fields := strings.Split(line, ":")
		start, err := strconv.Atoi(fields[1])
		must(t, err)
		count, err := strconv.Atoi(fields[2])
		must(t, err)
		if fields[0] == history.FormerUser {
			freed += count
			continue
		}
		fmt.Fprintf(&others, "%s:%d:%d\n", fields[0], start-freed, count)
	}
	return others.String()
}

func whyAllowed(key, old, fresh string) string {
	var reasons []string
	oldLines, freshLines := strings.Split(old, "\n"), strings.Split(fresh, "\n")
	for _, a := range allowedLines {
		if !regexp.MustCompile(a.key).MatchString(key) {
			continue
		}
		isAllowed := regexp.MustCompile(a.line).MatchString
		oldLines = slices.DeleteFunc(oldLines, isAllowed)
		freshLines = slices.DeleteFunc(freshLines, isAllowed)
		reasons = append(reasons, a.reason)
		if slices.Equal(oldLines, freshLines) {
			return strings.Join(reasons, "; ")
		}
	}
	for _, a := range allowed {
		if regexp.MustCompile(a.key).MatchString(key) {
			return a.reason
		}
	}
	return ""
}

func linesOnlyIn(text, other string) string {
	others := strings.Split(other, "\n")
	return fmt.Sprintf("%q", slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return slices.Contains(others, line) }))
}

// observe returns the facts of a healthy cluster, and keeps them next to the consoles under a name.
func (a *managed) observe(name string) clusterFacts {
	a.t.Helper()
	a.wait(soon, "Kubernetes has taken its own taints from the nodes that have become Ready", func() string {
		taints := a.query("get", "nodes", "-o", "jsonpath={.items[*].spec.taints[*].key}")
		return unless(!strings.Contains(taints, "node.kubernetes.io/"), taints)
	})
	f := clusterFacts{}
	a.planesShareTheirKeys()
	a.observeObjects(f)
	a.observeRights(f)
	for _, name := range a.on() {
		a.observeFiles(f, name)
		a.observeLogins(f, name)
		a.observePrograms(f, name)
	}
	text, err := json.MarshalIndent(f, "", " ")
	must(a.t, err)
	must(a.t, os.WriteFile(filepath.Join(a.kept, name+".json"), text, 0o600))
	return f
}

// planesShareTheirKeys compares within one cluster what each cluster makes for itself.
func (a *managed) planesShareTheirKeys() {
	planes := a.planes()
	for file := range strings.FieldsSeq("ca.crt ca.key sa.key sa.pub front-proxy-ca.crt front-proxy-ca.key etcd/ca.crt etcd/ca.key") {
		on := func(name string) string { return trimmed(a.t, a.machine(name).path("etc/kubernetes/pki/"+file)) }
		for _, name := range planes {
			if on(name) != on(planes[0]) {
				a.t.Errorf("%s has another %s than %s", name, file, planes[0])
			}
		}
	}
}

// flatten adds a fact for each value of a document. Kubernetes takes null and 0s for a value that is not set, and the
// order of flags with different names means nothing.
func (f clusterFacts) flatten(key string, value any) {
	mapping, isMapping := value.(map[string]any)
	if flags, isList := value.([]any); isList && strings.HasSuffix(key, ".extraArgs") {
		for _, flag := range flags {
			name, value := flag.(map[string]any)["name"], flag.(map[string]any)["value"]
			f[fmt.Sprint(key, " --", name)] += fmt.Sprintf("[%v]", value)
		}
	} else if !isMapping && value != nil && value != "0s" {
		f[key] = fmt.Sprint(value)
	}
	for name, inner := range mapping {
		f.flatten(key+"."+name, inner)
	}
}

// table adds a fact for each line, whose first word is its name.
func (f clusterFacts) table(prefix, lines string) {
	for line := range strings.Lines(lines) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		f[prefix+name] += "[" + value + "]"
	}
}

func (a *managed) observeObjects(f clusterFacts) {
	keys := map[string]string{"kubeadm-config": "ClusterConfiguration", "kubelet-config": "kubelet", "kube-proxy": `config\.conf`}
	for name, key := range keys {
		text := a.query("-n", "kube-system", "get", "configmap", name, "-o", "jsonpath={.data."+key+"}")
		f.flatten("cluster ConfigMap "+name, parse(a.t, text))
	}
	for name, key := range map[string]string{"coredns": "Corefile", "kube-proxy": `kubeconfig\.conf`} {
		f["cluster text in ConfigMap "+name] = a.query("-n", "kube-system", "get", "configmap", name, "-o", "jsonpath={.data."+key+"}")
	}
	const (
		ofWorkloads = "{.metadata.name} {.spec.template.spec.containers[*].image} {.spec.template.spec.containers[*].command}"
		ofNodes     = "{.metadata.name} {.metadata.labels} {.spec.taints} {.spec.unschedulable} {.status.nodeInfo.kubeletVersion}"
	)
	f.table("cluster workload ", a.eachItem(ofWorkloads, "get", "daemonsets,deployments", "-A"))
	f.table("cluster Node ", a.eachItem(ofNodes, "get", "nodes"))
	images := strings.Fields(a.eachItem("{.spec.containers[*].image}", "get", "pods", "-A"))
	slices.Sort(images)
	f["cluster images of pods"] = strings.Join(slices.Compact(images), "\n")
}

// eachItem returns a line with some fields of each object that kubectl lists.
func (a *managed) eachItem(fields string, args ...string) string {
	return a.query(append(args, "-o", `jsonpath={range .items[*]}`+fields+`{"\n"}{end}`)...)
}

// observeRights leaves out the rules of Kubernetes' own roles, to which an upgrade only adds.
func (a *managed) observeRights(f clusterFacts) {
	const name = "{.kind}/{.metadata.namespace}/{.metadata.name} "
	f.table("cluster binding ", a.eachItem(name+"{.roleRef} {.subjects}", "get", "clusterrolebindings,rolebindings", "-A"))
	f.table("cluster role ", a.eachItem(name+"{.rules}", "get", "clusterroles,roles", "-A", "-l", "!kubernetes.io/bootstrapping"))
	f.table("cluster policy ", a.eachItem("{.kind}/{.metadata.name} {.spec}",
		"get", "validatingadmissionpolicies,validatingadmissionpolicybindings"))
	f.table("cluster token ", a.query("get", "secrets", "-A", "--field-selector", "type=bootstrap.kubernetes.io/token", "-o",
		`go-template={{range .items}}{{or .data.description "" | base64decode}}{{"\n"}}{{end}}`))
}

// settingFolders are where a machine has all that is no data, cache or log, and no part of a package.
var settingFolders = []string{"etc", "home", "opt", "root", "srv", "usr/local"}

func (a *managed) observeFiles(f clusterFacts, name string) {
	m := a.machine(name)
	users, groups := namesByNumber(read(a.t, m.path("etc/passwd"))), namesByNumber(read(a.t, m.path("etc/group")))
	add := func(file string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := os.Lstat(file)
		if err != nil {
			return err
		}
		path := strings.Replace(strings.TrimPrefix(file, m.path("")), m.dataPath(""), "/var/lib", 1)
		owner := info.Sys().(*syscall.Stat_t)
		f[name+" access "+path] = fmt.Sprint(info.Mode(), " ", users[fmt.Sprint(owner.Uid)], ":", groups[fmt.Sprint(owner.Gid)])
		switch {
		case info.Mode().Type() == fs.ModeSymlink:
			f[name+" file "+path], err = os.Readlink(file)
		case strings.HasPrefix(path, "/etc/kubernetes/manifests/") && strings.HasSuffix(path, ".yaml"):
			f.manifest(name, path, read(a.t, file))
		case info.Mode().IsRegular():
			f[name+" file "+path] = describeContents(read(a.t, file))
		}
		return err
	}
	for _, folder := range settingFolders {
		must(a.t, filepath.WalkDir(m.path(folder), add))
	}
	for _, file := range []string{"config.yaml", "kubeadm-flags.env"} {
		must(a.t, add(m.dataPath("kubelet/"+file), nil, nil))
	}
	flags := name + " file /var/lib/kubelet/kubeadm-flags.env"
	f[flags] = strings.Join(slices.Sorted(slices.Values(regexp.MustCompile(`--[^\s"]+`).FindAllString(f[flags], -1))), "\n")
}

func namesByNumber(table string) map[string]string {
	names := map[string]string{}
	for line := range strings.Lines(table) {
		fields := strings.Split(line, ":")
		names[fields[2]] = fields[0]
	}
	return names
}

var podFlag = regexp.MustCompile(`(?m)^ +- (--[\w-]+)=?(.*)\n`)

// manifest adds a static pod, with a fact of its own for each flag.
func (f clusterFacts) manifest(machine, path, text string) {
	for _, flag := range podFlag.FindAllStringSubmatch(text, -1) {
		f[machine+" flag "+strings.TrimSuffix(filepath.Base(path), ".yaml")+" "+flag[1]] += "[" + flag[2] + "]"
	}
	f[machine+" file "+path] = podFlag.ReplaceAllString(text, "")
}

var (
	// ownToCluster is a key or certificate in a kubeconfig.
	ownToCluster = regexp.MustCompile(`(?m)^( +[\w-]+-data): .*$`)
	// maybeSecret leaves out a line that ends with auth, as the name of the kubelet's user does.
	maybeSecret = regexp.MustCompile(`(?im)^.*(password|secret|token|auth.|\$\d\$).*$`)
)

// describeContents leaves out what is random in each cluster. Lines that may have a secret become their digests.
func describeContents(text string) string {
	block, _ := pem.Decode([]byte(text))
	switch {
	case block != nil && strings.HasSuffix(block.Type, "PRIVATE KEY"):
		return block.Type
	case block != nil && block.Type == "CERTIFICATE":
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			names := c.DNSNames
			for _, address := range c.IPAddresses {
				names = append(names, address.String())
			}
			slices.Sort(names)
			return fmt.Sprint(strings.Count(text, "BEGIN"), " certificates, first ", c.Subject, " by ", c.Issuer, " for ", names)
		}
	case len(text) > 1<<16 || !utf8.ValidString(text):
		return shortDigest(text)
	}
	return maybeSecret.ReplaceAllStringFunc(ownToCluster.ReplaceAllString(text, "$1"), shortDigest)
}

func shortDigest(text string) string { return fmt.Sprintf("digest %.8x", sha256.Sum256([]byte(text))) }

// observeLogins has a fact for each account, and one for each of its rights.
func (a *managed) observeLogins(f clusterFacts, name string) {
	f.table(name+" account ", a.root(name, `awk -F: '{print $1 "/user", $3 == 0, $4 == 0, $6, $7}' /etc/passwd
awk -F: '{print $1 "/expiry", $5, $7, $8}' /etc/shadow
awk -F: '{print $1 "/group", $3 == 0}' /etc/group
awk -F: '{print $1 "/subordinates", $3}' /etc/subuid /etc/subgid`))
	f.table(name+" login ", a.root(name, `getent passwd | while IFS=: read -r user _ _ _ _ home _; do
  for group in $(id -nG "$user"); do [ "$group" = "$user" ] || echo "$user/group/$group yes"; done
  getent shadow "$user" | cut -d: -f2 | grep -v '^[!*]' | while read -r hash; do echo "$user/password $(sha256sum <<<"$hash")"; done
  cat "$home/.ssh/authorized_keys" 2>/dev/null | grep -o 'AAAA[^ ]*' | while read -r key; do echo "$user/key/$key yes"; done
done`))
}

// observePrograms asks what is installed, and what the running programs have read.
func (a *managed) observePrograms(f clusterFacts, name string) {
	f.table(name+" package ", a.root(name, `dpkg-query --show --showformat '${Package} ${Version} ${Status}\n'`))
	f.table(name+" sysctl ", a.root(name, "sysctl net.ipv4.tcp_fin_timeout net.ipv4.ip_forward"))
	f.table(name+" unit ", a.root(name, "systemctl list-units --plain --no-legend --state=active,failed 'team*' 'muster*.timer'"))
	f[name+" command of team.service"] = a.root(name, "pgrep -ax sleep | grep -oE 'infinity|9999d' || true")
	f.flatten(name+" kubelet", parse(a.t, a.kubeletConfig(name)))
	f.flatten(name+" kube-proxy", parse(a.t, a.root(name, "curl -fsS 127.0.0.1:10249/configz")))
}
