package kube

import (
	"cmp"
	_ "embed" // of images.txt
	"strings"
	"sync"

	"muster/internal/decode"
)

// imagesText has a line for each release whose kubeadm takes another etcd or CoreDNS than the release before it of the
// same minor version: the release, and the tags of the two images. Source: DefaultEtcdVersion, SupportedEtcdVersion and
// CoreDNSVersion of kubeadm's constants (cmd/kubeadm/app/constants).
//
//go:embed images.txt
var imagesText string

// releaseImageTags are those of etcd's and CoreDNS' images, from a release on.
type releaseImageTags struct {
	since         Version
	etcd, coreDNS string
}

var imageTagsTable = sync.OnceValue(func() (all []releaseImageTags) {
	for line := range strings.Lines(imagesText) {
		words := strings.Fields(line)
		since, _ := Parse(words[0]) // a test reads each
		all = append(all, releaseImageTags{since, words[1], words[2]})
	}
	return all
})

// lookupImageTags returns the last line up to the version. A patch that is newer than this file has the tags of the one before it.
func (v Version) lookupImageTags() (found releaseImageTags) {
	for _, t := range imageTagsTable() {
		if t.since.Minor == v.Minor && t.since.Compare(v) <= 0 {
			found = t
		}
	}
	return found
}

// newestReleaseInImageTable has the newest release that images.txt was made from, for minor versions whose newest patch came after it.
var newestReleaseInImageTable = map[int]Version{
	37: {Major: 1, Minor: 37, Patch: 3},
	38: {Major: 1, Minor: 38, Candidate: "-rc.0"},
}

// NewestWithKnownImageTags is the newest release of a minor version whose tags of etcd and CoreDNS are known for certain.
func NewestWithKnownImageTags(minor int) Version {
	return cmp.Or(newestReleaseInImageTable[minor], NewestPatch(minor))
}

// Images are what kubeadm of the version pulls before it starts a cluster, or joins a control plane to one.
type Images struct {
	// ControlPlane run on control planes only. Everywhere are the others.
	ControlPlane, Everywhere []string
	// Guessed are those of them that have the tag of an earlier release, because this one is newer than images.txt.
	Guessed []string
}

// ImagesFor returns the images for a ClusterConfiguration, as its document has it. Source: GetControlPlaneImages in
// cmd/kubeadm/app/images of the releases from 1.15 to 1.38.
func (v Version) ImagesFor(cluster map[string]any) Images {
	usual := v.DefaultImageRepository()
	repository := cmp.Or(nestedString(cluster, "imageRepository"), usual)
	of := func(name string) string { return repository + "/" + name + ":" + v.String() }
	images := Images{
		ControlPlane: []string{of("kube-apiserver"), of("kube-controller-manager"), of("kube-scheduler")},
		Everywhere:   []string{v.PauseImage(repository)},
	}
	if !isNestedFieldTrue(cluster, "proxy", "disabled") {
		images.Everywhere = append(images.Everywhere, of("kube-proxy"))
	}
	own := v.lookupImageTags()
	tagged := func(name, written, fromTable string) string {
		image := name + ":" + cmp.Or(written, fromTable)
		if written == "" && v.Compare(NewestWithKnownImageTags(v.Minor)) > 0 {
			images.Guessed = append(images.Guessed, image)
		}
		return image
	}
	if decode.Inside(cluster, "etcd", "external") == nil {
		from := cmp.Or(nestedString(cluster, "etcd", "local", "imageRepository"), repository)
		images.ControlPlane = append(images.ControlPlane,
			tagged(from+"/etcd", nestedString(cluster, "etcd", "local", "imageTag"), own.etcd))
	}
	if !isNestedFieldTrue(cluster, "dns", "disabled") {
		from := cmp.Or(nestedString(cluster, "dns", "imageRepository"), repository)
		if v.atLeast(21) && from == usual {
			from += "/coredns"
		}
		images.Everywhere = append(images.Everywhere, tagged(from+"/coredns", nestedString(cluster, "dns", "imageTag"), own.coreDNS))
	}
	return images
}

func nestedString(block map[string]any, keys ...string) string {
	text, _ := decode.Inside(block, keys...).(string)
	return text
}

func isNestedFieldTrue(block map[string]any, keys ...string) bool {
	return decode.Inside(block, keys...) == true
}
