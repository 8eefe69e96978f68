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

// APIServerManifest holds settings from the static pod manifest of the local API server. Unlike the machine's boot
// config, the manifest reflects upgrades and manual changes.
type APIServerManifest struct {
	// Version is the image tag, or "" if the tag is not a Kubernetes version.
	Version string
	// EncryptionFlag is the value of --encryption-provider-config. EncryptionFile is the same file's path on the host.
	EncryptionFlag, EncryptionFile string
}

// ReadAPIServerManifest parses kube-apiserver.yaml in the manifests directory next to admin.conf.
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

// parseManifest uses regular expressions, because a YAML parser would make the binary too large (see parseKubeconfig).
// Each volume and volume mount must be a list item that starts a line, as in the manifests from kubeadm and the
// Kubernetes documentation.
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
	var mount map[string]string // the innermost volume mount that contains the file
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
