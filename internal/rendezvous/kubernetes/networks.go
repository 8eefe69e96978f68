package kubernetes

import (
	"path/filepath"
	"regexp"
	"strings"
)

// Networks returns the pod subnet, the service subnet and the DNS domain. It reads them from the local static pod
// manifests and the API server's certificate. Unknown values are empty.
func (c *Cluster) Networks() (pods, services, domain string) {
	api, _ := c.APIServer() // Without the certificate, the domain stays empty.
	for _, name := range api.Names {
		if rest, found := strings.CutPrefix(name, "kubernetes.default.svc."); found && domain == "" {
			domain = rest
		}
	}
	return c.staticPodFlag("kube-controller-manager", "cluster-cidr"), c.staticPodFlag("kube-apiserver", "service-cluster-ip-range"), domain
}

// staticPodFlag returns the value of a flag in a static pod's manifest, or "".
func (c *Cluster) staticPodFlag(pod, name string) (value string) {
	data, _ := readFile(filepath.Join(filepath.Dir(c.AdminConf), "manifests", pod+".yaml")) // a missing file has no flags
	for _, match := range regexp.MustCompile(`--`+name+`=([^\s"']+)`).FindAllSubmatch(yamlCommentPattern.ReplaceAll(data, nil), -1) {
		value = string(match[1])
	}
	return value
}
