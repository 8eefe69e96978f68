package fake

import (
	"fmt"
	"strings"

	"muster/internal/decode"
	"muster/internal/operate/apply/change"
	"muster/internal/plan"
)

// ProxyPods is the path of a node's kube-proxy, without the node's name.
const ProxyPods = system + "/pods/kube-proxy-"

// RunProxy gives each machine a kube-proxy, which reads its ConfigMap only when it starts.
func (c *Cluster) RunProxy() {
	for name := range c.Machines {
		c.StartProxy(name)
	}
}

// ProxyMode returns the mode in the ConfigMap.
func (c *Cluster) ProxyMode() string {
	text := decode.Free{V: c.Objects[system+"/configmaps/kube-proxy"]}.Text("data", "config.conf")
	return change.ConfiguredProxyMode(change.FindYAMLDocument([]byte(text), "KubeProxyConfiguration"))
}

// StartProxy is what a boot does.
func (c *Cluster) StartProxy(node string) {
	c.Machines[node].Answers["proxy_mode"] = c.ProxyMode()
	c.revision++
	c.Objects[ProxyPods+node] = object{"spec": object{"nodeName": node},
		"status": object{"conditions": []object{{"type": "Ready", "status": "True"}}},
		"metadata": object{"name": "kube-proxy-" + node, "namespace": "kube-system", "labels": object{"k8s-app": "kube-proxy"},
			"uid": fmt.Sprint(c.revision), "ownerReferences": []object{{"kind": "DaemonSet", "name": "kube-proxy", "controller": true}}}}
}

// restartProxy follows a command's deletion of the pod, or its reboot of the machine.
func (c *Cluster) restartProxy(m *Machine) {
	was, is := m.Answers["proxy_mode"], c.ProxyMode()
	if was == "" {
		return
	}
	c.keepingLoadBalancers(m, func() { c.StartProxy(m.name()) })
	if was == is {
		return
	}
	c.checkHolder("kube-proxy changes its mode")
	c.beforeHarm(m, restartsService)
	if was != "nftables" && is != "nftables" {
		c.breaks("%s keeps the rules of %s under %s", m.name(), was, is)
	}
	c.Note(m.name(), "proxy", is)
}

func (c *Cluster) keepingLoadBalancers(m *Machine, event func()) {
	isCutOff := func() bool {
		return m.Answers["proxy_mode"] == "ipvs" && !strings.Contains(m.Files[plan.ConfFile].Text, "\nIPVS=true\n")
	}
	before := isCutOff()
	event()
	if isCutOff() && !before && !strings.Contains(m.Node.Metadata.Annotations[baseline], `"broken"`) {
		c.breaks("%s runs ipvs without its modules and firewall rules", m.name())
	}
}
