package mirror

import (
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/spec"
)

// Image is a container image that a machine pulls.
type Image struct {
	Name string
	// At is the position in the spec of the manifest that refers to the image, if any.
	At problem.At
	// IsAddon is true if Nodes become Ready without the image.
	IsAddon bool
	// TagIsGuessed is true if kubeadm may pull a different tag.
	TagIsGuessed bool
}

// ClusterImages derives the cluster's images from a control plane's plan: the images that any machine may pull, and
// the images that only control planes pull.
func ClusterImages(controlPlane plan.Machine) (allNodeImages, controlPlaneImages []Image) {
	settings := controlPlane.Variables()
	of := controlPlane.Version.ImagesFor(clusterConfiguration(controlPlane))
	ofKubeadm := func(names []string) []Image {
		all := newImageList(names, problem.At{}, false)
		for i, image := range all {
			all[i].TagIsGuessed = slices.Contains(of.Guessed, image.Name)
		}
		return all
	}
	allNodeImages = ofKubeadm(of.Everywhere)
	allNodeImages = append(allNodeImages, newImageList(settings["NGINX_IMAGE"], problem.At{}, true)...)
	for _, f := range controlPlane.Config.Files {
		if isAddonManifest(controlPlane, f) {
			allNodeImages = append(allNodeImages,
				newImageList(containerImageNames(f.Contents), f.At, !slices.Contains(settings["MANIFESTS"], f.Path))...)
		}
	}
	return allNodeImages, ofKubeadm(of.ControlPlane)
}

// MachineImages returns all images that a machine may pull, given the two results of ClusterImages.
func MachineImages(m plan.Machine, allNodeImages, controlPlaneImages []Image) []Image {
	all := slices.Concat(allNodeImages, StaticPodImages(m))
	if m.Target.IsControlPlane() {
		all = append(all, controlPlaneImages...)
	}
	return all
}

// StaticPodImages returns the images of the static pods that the spec and its snippets add to a machine.
func StaticPodImages(m plan.Machine) []Image {
	var ofSpec []string
	var ofSnippets []Image
	for _, f := range m.AllFiles() {
		switch {
		case !strings.HasPrefix(f.Path, "/etc/kubernetes/manifests/"):
		case spec.IsInSnippet(f.At):
			ofSnippets = append(ofSnippets, AddonManifestImages(f.Contents, f.At)...)
		default:
			ofSpec = append(ofSpec, containerImageNames(f.Contents)...)
		}
	}
	return append(newImageList(ofSpec, m.Target.Files.At, true), ofSnippets...)
}

// AddonManifestImages returns the container images in an add-on's manifest.
func AddonManifestImages(manifest []byte, at problem.At) []Image {
	return newImageList(containerImageNames(manifest), at, true)
}

func isAddonManifest(m plan.Machine, f node.File) bool {
	return slices.ContainsFunc(m.Addons, func(a plan.Addon) bool { return a.File == f.Path && a.Namespace == "" })
}

func newImageList(names []string, at problem.At, ofAddon bool) (all []Image) {
	unique := stringSet{}
	unique.add(names...)
	for _, name := range unique.sorted() {
		all = append(all, Image{Name: name, At: at, IsAddon: ofAddon})
	}
	return all
}
