package kube

import (
	"cmp"
	_ "embed" // of images.txt
	"strings"
	"sync"

	"muster/internal/decode"
)

// imagesText has a line for each release in which kubeadm's etcd or CoreDNS version differs from the previous patch
// release. A line has the release and the two image tags. Source: DefaultEtcdVersion, SupportedEtcdVersion and
// CoreDNSVersion in cmd/kubeadm/app/constants.
//
//go:embed images.txt
var imagesText string

// releaseImageTags holds the etcd and CoreDNS image tags that kubeadm uses from a given release on.
type releaseImageTags struct {
	since         Version
	etcd, coreDNS string
}

var imageTagsTable = sync.OnceValue(func() (all []releaseImageTags) {
	for line := range strings.Lines(imagesText) {
		words := strings.Fields(line)
		since, _ := Parse(words[0]) // a test checks that every line parses
		all = append(all, releaseImageTags{since, words[1], words[2]})
	}
	return all
})

// lookupImageTags returns the etcd and CoreDNS tags for this version. A patch release that is newer than images.txt
// gets the tags of the latest listed patch.
func (v Version) lookupImageTags() (found releaseImageTags) {
	for _, t := range imageTagsTable() {
		if t.since.Minor == v.Minor && t.since.Compare(v) <= 0 {
			found = t
		}
	}
	return found
}

// newestReleaseInImageTable maps a minor version to the newest release that images.txt was generated from. It lists
// only minor versions that have had a newer release since.
var newestReleaseInImageTable = map[int]Version{
	37: {Major: 1, Minor: 37, Patch: 3},
	38: {Major: 1, Minor: 38, Candidate: "-rc.0"},
}

// NewestWithKnownImageTags returns the newest release of a minor version whose etcd and CoreDNS tags are known for
// certain.
func NewestWithKnownImageTags(minor int) Version {
	return cmp.Or(newestReleaseInImageTable[minor], NewestPatch(minor))
}

// Images lists the container images that kubeadm pulls before it creates a cluster or joins a control plane.
type Images struct {
	// ControlPlane lists the images that only control planes need. Everywhere lists the images that all nodes need.
	ControlPlane, Everywhere []string
	// Guessed lists the images whose tag is taken from an earlier release, because this release is newer than
	// images.txt.
	Guessed []string
}

// ImagesFor returns the images that kubeadm pulls for a decoded ClusterConfiguration. Source: GetControlPlaneImages in
// cmd/kubeadm/app/images, releases 1.15 to 1.38.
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
