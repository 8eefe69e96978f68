//go:build e2e

package e2e

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// These cases have Cilium and no kube-proxy. Cilium's programs are built from its Go module, and clang compiles its
// programs for the kernel on each machine. Its images of Envoy cannot be built, so the spec switches off what needs them.

// One control plane and two workers have Cilium, no kube-proxy, and firewalld with only the cluster's ports open. Pods reach
// each other on all machines, also by the address and the name of a service, before and after all machines were switched
// off and on. Clients with a trusted, an administrator's and an unlisted address reach only what docs/configure/firewall.md promises.
func TestCilium_Firewall(t *testing.T) {
	besideSpec(t, firewalldProfile, `extends: debian12-containerd
name: debian12-firewalld
description: Debian 12 with firewalld
firewall: {manager: firewalld}
`)
	c := withCilium(t, "profile: "+firewalldProfile+"\n"+probedFirewall+"  "+probedFirewallFrom)
	c.newFirewallProbe("k8s-master", "k8s-node1").check(firewallSetup{withoutKubeProxy: true, hasFirewallFrom: true})
}

const firewalldProfile = "./debian12-firewalld.yaml"

var withFirewalld = debianWith(build + "/firewalld/root")

// withCilium boots the tutorial's shape with Cilium and more settings.
func withCilium(t *testing.T, settings string) *cluster {
	t.Helper()
	spec := ciliumSpec(t)
	spec["spec"] = merge(spec["spec"], parse(t, settings))
	c := clusterOf(t, encode(t, spec))
	c.boot(three...)
	c.ready(three...)
	if proxies := c.mustKubectl("get", "daemonsets", "--namespace=kube-system", "-o", "name"); proxies != "daemonset.apps/cilium\n" {
		t.Errorf("there is more than Cilium: %s", proxies)
	}
	c.nginx(2)
	c.podsReachEachOther()
	c.noRestarts()
	c.restart((*machine).stop, three...)
	c.ready(three...)
	c.nginxAnswers(2)
	c.podsReachEachOther()
	c.table()
	c.oneInit()
	c.noWarnings()
	return c
}

// ciliumSpec returns the tutorial's shape with Cilium, and serves what its machines fetch.
func ciliumSpec(t *testing.T) map[string]any {
	t.Helper()
	const served = build + "/cilium/served"
	serve(t, served)
	source := func(pattern string) string {
		files, err := filepath.Glob(filepath.Join(served, pattern))
		must(t, err)
		if len(files) != 1 {
			t.Fatalf("%s has not one file %s, but %v", served, pattern, files)
		}
		return fmt.Sprintf("http://%s/%s, sha256: %s", webAddress, filepath.Base(files[0]), digest(t, files[0]))
	}
	spec := parse(t, withRecipes(t, debian, ""))
	remove(t, spec["spec"], "cni")
	remove(t, spec["spec"], "kubernetes.patches.KubeProxyConfiguration")
	spec["spec"] = merge(spec["spec"], parse(t, fmt.Sprintf(`
kubernetes:
  proxy: {mode: none}
helm: {url: %[1]s}
images: {preload: [{url: %[2]s}]}
controlPlane: {images: {preload: [{url: %[2]s}]}}
cni: {cilium: {chart: %[3]s, values: {
  image: {useDigest: false}, operator: {image: {useDigest: false}}, # the digests are those of the released images
  envoy: {enabled: false}, l7Proxy: false,
  extraHostPathMounts: [ # the agent would set these for the whole host, and the kernel never takes the first one back
    {name: host-bpf, readOnly: true,
      hostPath: /proc/sys/kernel/unprivileged_bpf_disabled, mountPath: /host/proc/sys/kernel/unprivileged_bpf_disabled},
    {name: host-timers, readOnly: true,
      hostPath: /proc/sys/kernel/timer_migration, mountPath: /host/proc/sys/kernel/timer_migration}],
  securityContext: {capabilities: { # as in the chart, without SYS_RESOURCE, which a container may not have
    ciliumAgent: [CHOWN, KILL, NET_ADMIN, NET_RAW, IPC_LOCK, SYS_MODULE, SYS_ADMIN, DAC_OVERRIDE, FOWNER, SETGID, SETUID, SYSLOG],
    cleanCiliumState: [NET_ADMIN, SYS_MODULE, SYS_ADMIN]}}}}}
`, source("helm.tar.gz"), source("cilium.tar"), source("cilium-*.tgz"))))
	return spec
}

// podsReachEachOther waits until each pod of nginx gets answers from every one by its own address, and from all of them by
// the address and the name of the service.
func (c *cluster) podsReachEachOther() {
	c.t.Helper()
	service := c.mustKubectl("get", "service", "nginx", "-o", "jsonpath={.spec.clusterIP}")
	c.wait(soon, "pods reach each other", func() string {
		list, err := c.kubectl("get", "pods", "--selector=app=nginx", "-o",
			`jsonpath={range .items[*]}{.metadata.name} {.status.podIP}{"\n"}{end}`)
		if err != nil {
			return err.Error()
		}
		var all []string
		answers := map[string][]string{} // the pods that have to answer, by the host that is asked
		for line := range strings.Lines(list) {
			name, address, _ := strings.Cut(strings.TrimSpace(line), " ")
			all = append(all, name)
			answers[address] = []string{name}
		}
		slices.Sort(all)
		answers[service] = all
		answers["nginx.default.svc.cluster.local"] = all
		for _, pod := range all {
			for host, want := range answers {
				if is, err := c.ask(pod, host); err != nil || !slices.Equal(is, want) {
					return fmt.Sprintf("%s asks %s: %v have answered, not %v: %v", pod, host, is, want, err)
				}
			}
		}
		c.t.Logf("the pods %v get answers from %v", all, slices.Sorted(maps.Keys(answers)))
		return ""
	})
}

// ask sends ten requests from a pod to a host, and returns the pods that answer.
func (c *cluster) ask(pod, host string) ([]string, error) {
	c.t.Helper()
	// Not wget, which asks the C library for the port of http: a static busybox crashes there.
	pages, err := c.kubectl("exec", pod, "--", "busybox", "sh", "-c", `for i in 0 1 2 3 4 5 6 7 8 9; do
  page=$(printf 'GET / HTTP/1.0\r\n\r\n' | busybox nc -w 5 `+host+` 80) || exit
  echo "$page" | busybox tail -n 1
done`)
	var pods []string
	for page := range strings.Lines(pages) {
		name, _, _ := strings.Cut(page, " ")
		pods = append(pods, name)
	}
	slices.Sort(pods)
	return slices.Compact(pods), err
}
