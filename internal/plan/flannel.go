package plan

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"muster/internal/spec"
)

// flannelImage has the names of flannel's two images.
type flannelImage struct{ flannel, plugin string }

// FlannelPluginImage returns the image of the CNI plugin that goes with the default version of flannel.
func FlannelPluginImage() string {
	return flannelImages(spec.Flannel{Version: spec.Value[string]{V: spec.DefaultFlannelVersion, Set: true}}).plugin
}

// flannelImages returns the images of a version. The project moved them from Quay to Docker Hub, and with v0.26.4 to GitHub's
// registry: see the releases' manifests. The plugin is one that works with all releases of its line. Newer plugins do too.
func flannelImages(f spec.Flannel) flannelImage {
	image := flannelImage{"docker.io/rancher/mirrored-flannelcni-flannel",
		"docker.io/rancher/mirrored-flannelcni-flannel-cni-plugin:v1.1.0"}
	switch minor, patch := flannelRelease(f.Version.V); {
	case minor >= 27:
		image = flannelImage{"ghcr.io/flannel-io/flannel", "ghcr.io/flannel-io/flannel-cni-plugin:v1.8.0-flannel1"}
	case minor == 26 && patch >= 4:
		image = flannelImage{"ghcr.io/flannel-io/flannel", "ghcr.io/flannel-io/flannel-cni-plugin:v1.6.2-flannel1"}
	case minor >= 21:
		image = flannelImage{"docker.io/flannel/flannel", "docker.io/flannel/flannel-cni-plugin:v1.1.2"}
	case minor <= 15:
		image.flannel = "quay.io/coreos/flannel"
	}
	return flannelImage{
		flannel: cmp.Or(f.Image.V, image.flannel) + ":" + f.Version.V,
		plugin:  cmp.Or(f.CNIPluginImage.V, image.plugin),
	}
}

// FlannelOriginals returns the names under which the project publishes flannel's two images, by their names in the cluster.
func FlannelOriginals(f spec.Flannel) map[string]string {
	own := flannelImages(f)
	published := flannelImages(spec.Flannel{Version: f.Version})
	name, _, _ := strings.Cut(published.plugin, ":")
	return map[string]string{own.flannel: published.flannel, own.plugin: name + imageVersion.FindString(own.plugin)}
}

// imageVersion matches the tag and the digest at the end of an image's name.
var imageVersion = regexp.MustCompile(`[:@][^/]*$`)

// flannelHasShell reports whether flanneld's image is known to have a shell and cp. The project's own images are built on
// Alpine up to v0.29.0 (images/Dockerfile), but its manifest has stopped using their cp.
func flannelHasShell(f spec.Flannel) bool {
	minor, patch := flannelRelease(f.Version.V)
	return !f.Image.Set && (minor < 29 || (minor == 29 && patch == 0))
}

// newestPlugin is the minor version of the newest plugin, v1.10.0-flannel1, that flannel's own manifest installs with cp.
const newestPlugin = 10

var pluginTag = regexp.MustCompile(`:v([0-9]+)\.([0-9]+)\.[^/]*$`)

// checkPluginImage tells that the image of a later plugin may lack cp. Nothing else gets the plugin out of its image.
func (m *machine) checkPluginImage() {
	image := m.Cluster.Spec.CNI.Flannel.CNIPluginImage
	tag := pluginTag.FindStringSubmatch(image.V)
	if tag == nil {
		return
	}
	major, _ := strconv.Atoi(tag[1]) // a number that is too large gives the largest
	minor, _ := strconv.Atoi(tag[2])
	if major > 1 || (major == 1 && minor > newestPlugin) {
		m.problems.Noticef(image.At, "flannel's pods start only if %s has cp, which is known up to v1.%d; if they show "+
			"Init:RunContainerError, use an earlier tag", image.V, newestPlugin)
	}
}

// flannelRelease returns MINOR and PATCH of v0.MINOR.PATCH. The rules refuse other versions.
func flannelRelease(version string) (minor, patch int) {
	parts := strings.SplitN(version, ".", 3)
	if len(parts) < 3 {
		return 0, 0
	}
	minor, _ = strconv.Atoi(parts[1])
	patch, _ = strconv.Atoi(parts[2])
	return minor, patch
}
