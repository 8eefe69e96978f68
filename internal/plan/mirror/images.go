package mirror

import (
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/spec"
)

// Image is a container image, with the reason why a machine pulls it.
type Image struct {
	Name string
	// At is the place in the spec of the manifest that names it, if there is one.
	At problem.At
	// OfAddon is true if the nodes become Ready without it.
	OfAddon bool
	// Guessed is true if kubeadm may ask for another tag.
	Guessed bool
}

// SharedImages returns the images that a control plane makes every machine pull, and those for control planes alone.
func SharedImages(controlPlane plan.Machine) (everywhere, ofControlPlanes []Image) {
	settings := controlPlane.Variables()
	of := controlPlane.Version.ImagesFor(clusterConfiguration(controlPlane))
	ofKubeadm := func(names []string) []Image {
		all := images(names, problem.At{}, false)
		for i, image := range all {
			all[i].Guessed = slices.Contains(of.Guessed, image.Name)
		}
		return all
	}
	everywhere = ofKubeadm(of.Everywhere)
	everywhere = append(everywhere, images(settings["NGINX_IMAGE"], problem.At{}, true)...)
	for _, f := range controlPlane.Config.Files {
		if isManifest(controlPlane, f) {
			everywhere = append(everywhere, images(imagesIn(f.Contents), f.At, !slices.Contains(settings["MANIFESTS"], f.Path))...)
		}
	}
	return everywhere, ofKubeadm(of.ControlPlane)
}

// ImagesOf returns all images that a machine may pull, given the two results of SharedImages.
func ImagesOf(m plan.Machine, everywhere, ofControlPlanes []Image) []Image {
	all := slices.Concat(everywhere, StaticImages(m))
	if m.Target.IsControlPlane() {
		all = append(all, ofControlPlanes...)
	}
	return all
}

// StaticImages returns the images of a machine's own static pods.
func StaticImages(m plan.Machine) []Image {
	var ofSpec []string
	var ofSnippets []Image
	for _, f := range m.AllFiles() {
		switch {
		case !strings.HasPrefix(f.Path, "/etc/kubernetes/manifests/"):
		case spec.IsInSnippet(f.At):
			ofSnippets = append(ofSnippets, ImagesIn(f.Contents, f.At)...)
		default:
			ofSpec = append(ofSpec, imagesIn(f.Contents)...)
		}
	}
	return append(images(ofSpec, m.Target.Files.At, true), ofSnippets...)
}

// ImagesIn returns the images of an add-on's manifest.
func ImagesIn(manifest []byte, at problem.At) []Image { return images(imagesIn(manifest), at, true) }

func isManifest(m plan.Machine, f node.File) bool {
	return slices.ContainsFunc(m.Addons, func(a plan.Addon) bool { return a.File == f.Path && a.Namespace == "" })
}

func images(names []string, at problem.At, ofAddon bool) (all []Image) {
	unique := set{}
	unique.add(names...)
	for _, name := range unique.sorted() {
		all = append(all, Image{Name: name, At: at, OfAddon: ofAddon})
	}
	return all
}
