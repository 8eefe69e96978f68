package mirror

import (
	"cmp"
	"errors"
	"path"
	"regexp"
	"strconv"

	"muster/internal/decode"
	"muster/internal/plan"
)

// CalicoImages are the images that Calico's operator starts, and that its chart does not list.
type CalicoImages struct {
	// Core is needed by every cluster, and Features only with some settings.
	Core, Features []string
}

// calicoComponents has the range of minor versions with each image. Calico 3.33 combines most images into one. Source:
// pkg/components/calico.go of tigera/operator 1.30 to 1.44.
var calicoComponents = []struct {
	name        string
	first, last int
	isCore      bool
}{
	{"node", 26, 33, true}, {"cni", 26, 32, true}, {"typha", 26, 32, true}, {"kube-controllers", 26, 32, true},
	{"calico", 33, 33, true}, {"third-party-cni-plugins", 33, 33, true},
	{"apiserver", 26, 32, false}, {"csi", 26, 32, false}, {"node-driver-registrar", 26, 32, false}, {"pod2daemon-flexvol", 26, 32, false},
	{"key-cert-provisioner", 28, 32, false}, {"goldmane", 30, 32, false}, {"whisker", 30, 33, false}, {"whisker-backend", 30, 32, false},
	{"webhooks", 32, 32, false},
}

// calicoVersionPattern captures the version at the end of a chart's name, with its minor and patch numbers.
var calicoVersionPattern = regexp.MustCompile(`[-:]v?(3\.(\d{1,3})\.(\d{1,3}))(\.tgz)?$`)

// ErrUnknownCalicoImages is returned for a release or a variant of Calico whose images gen does not know.
var ErrUnknownCalicoImages = errors.New("gen does not know the images that this operator starts, and no Node becomes Ready without them")

// ListCalicoImages returns the images for the operator's chart, given as a file name, URL or reference, and its add-on.
// Source: GetReference in pkg/components of tigera/operator 1.42.
func ListCalicoImages(controlPlane plan.Machine, chart string, operator plan.Addon) (CalicoImages, error) {
	var values map[string]any
	if all := decode.Objects(FileContents(controlPlane, operator.Values)); len(all) > 0 {
		values = all[0]
	}
	setting := func(keys ...string) string {
		text, _ := decode.Inside(values, keys...).(string)
		if text == "UseDefault" {
			return ""
		}
		return text
	}
	version := calicoVersionPattern.FindStringSubmatch(chart)
	isVariant := cmp.Or(setting("installation", "variant"), "Calico") != "Calico" || setting("installation", "fipsMode") == "Enabled"
	if version == nil || isVariant || setting("tigeraOperator", "version") != "" {
		return CalicoImages{}, ErrUnknownCalicoImages
	}
	minor, _ := strconv.Atoi(version[2]) // the pattern matches only digits
	patch, _ := strconv.Atoi(version[3])
	registry := "quay.io"
	if minor < 30 || (minor == 30 && patch < 4) {
		registry = "docker.io"
	}
	dir := path.Join(cmp.Or(setting("installation", "registry"), registry), cmp.Or(setting("installation", "imagePath"), "calico"))
	var images CalicoImages
	for _, c := range calicoComponents {
		name := dir + "/" + setting("installation", "imagePrefix") + c.name + ":v" + version[1]
		switch {
		case minor < c.first || minor > c.last:
		case c.isCore:
			images.Core = append(images.Core, name)
		default:
			images.Features = append(images.Features, name)
		}
	}
	if images.Core == nil {
		return CalicoImages{}, ErrUnknownCalicoImages
	}
	return images, nil
}
