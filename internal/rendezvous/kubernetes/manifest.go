package kubernetes

import (
	"context"
	"fmt"
	"net/http"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// APIServerManifest is what the static pod of this machine's API server says. It knows of upgrades and of changes by hand, which
// the machine's document does not.
type APIServerManifest struct {
	// Version is the tag of the image, or "" if that is no version of Kubernetes.
	Version string
	// EncryptionFlag is the value of encryption-provider-config, and EncryptionFile that file's path on the machine.
	EncryptionFlag, EncryptionFile string
}

// ReadAPIServerManifest reads the API server's static pod, which is next to admin.conf.
func (c *Cluster) ReadAPIServerManifest() (APIServerManifest, error) {
	data, err := readFile(filepath.Join(filepath.Dir(c.AdminConf), "manifests", "kube-apiserver.yaml"))
	if err != nil {
		return APIServerManifest{}, fmt.Errorf("the API server's manifest: %w", err)
	}
	return parseManifest(string(data)), nil
}

var (
	yamlCommentPattern    = regexp.MustCompile(`(?m)(^|\s)#.*$`)
	imageVersionPattern   = regexp.MustCompile(`image: *["']?\S*kube-apiserver\S*:(v1\.\d+\.\d+)`)
	encryptionFlagPattern = regexp.MustCompile(`--encryption-provider-config(?:=|["']?\s+- )["']?([^\s"',\]]+)`)
	listItemPattern       = regexp.MustCompile(`(?m)^\s*- `)
	volumeKeyPattern      = regexp.MustCompile(`\b(name|mountPath|path|subPath): *["']?([^\s"',}]+)`)
)

// parseManifest has no parser of YAML, for the reason that parseKubeconfig gives. It needs each volume and each mount as
// an item of a list that begins a line, as kubeadm and Kubernetes' documentation write them.
func parseManifest(text string) (m APIServerManifest) {
	text = yamlCommentPattern.ReplaceAllString(text, "")
	if match := imageVersionPattern.FindStringSubmatch(text); match != nil {
		m.Version = match[1]
	}
	flags := encryptionFlagPattern.FindAllStringSubmatch(text, -1)
	if flags == nil {
		return m
	}
	m.EncryptionFlag = flags[len(flags)-1][1]
	m.EncryptionFile = m.EncryptionFlag
	var mount map[string]string // the innermost one that has the file
	onMachine := map[string]string{}
	for _, item := range listItemPattern.Split(text, -1) {
		keys := map[string]string{}
		for _, match := range volumeKeyPattern.FindAllStringSubmatch(item, -1) {
			if keys[match[1]] == "" {
				keys[match[1]] = match[2]
			}
		}
		at := strings.TrimRight(keys["mountPath"], "/")
		if at != "" && strings.HasPrefix(m.EncryptionFlag+"/", at+"/") && len(at) > len(mount["mountPath"]) {
			keys["mountPath"], mount = at, keys
		}
		if strings.Contains(item, "hostPath:") {
			onMachine[keys["name"]] = keys["path"]
		}
	}
	if dir := onMachine[mount["name"]]; dir != "" {
		m.EncryptionFile = path.Join(dir, mount["subPath"], strings.TrimPrefix(m.EncryptionFlag, mount["mountPath"]))
	}
	return m
}

// Version asks the API server for its version.
func (c *Cluster) Version(ctx context.Context) (string, error) {
	var answer struct {
		GitVersion string `json:"gitVersion"`
	}
	err := c.api(ctx, http.MethodGet, "/version", plainJSON, nil, &answer)
	return answer.GitVersion, err
}
