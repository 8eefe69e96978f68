package kubernetes

import (
	"path/filepath"
	"regexp"
	"strings"
)

// Networks returns the networks of pods and services and the DNS domain, from this machine's static pods and the API
// server's certificate. What these do not tell is empty.
func (c *Cluster) Networks() (pods, services, domain string) {
	api, _ := c.APIServer() // without the certificate it has no names
	for _, name := range api.Names {
		if rest, found := strings.CutPrefix(name, "kubernetes.default.svc."); found && domain == "" {
			domain = rest
		}
	}
	return c.staticPodFlag("kube-controller-manager", "cluster-cidr"), c.staticPodFlag("kube-apiserver", "service-cluster-ip-range"), domain
}

// staticPodFlag returns the value of a flag of a static pod, or "".
func (c *Cluster) staticPodFlag(pod, name string) (value string) {
	data, _ := readFile(filepath.Join(filepath.Dir(c.AdminConf), "manifests", pod+".yaml")) // a missing file has no flags
	for _, match := range regexp.MustCompile(`--`+name+`=([^\s"']+)`).FindAllSubmatch(yamlCommentPattern.ReplaceAll(data, nil), -1) {
		value = string(match[1])
	}
	return value
}
