package advice

import (
	"cmp"
	"strings"

	"muster/internal/decode"
	"muster/internal/plan"
	"muster/internal/plan/mirror"
	"muster/internal/spec"
)

var preloadRules = []func(*checker, plan.Machine){rulePreloadedImagesKeepDigests}

// Rule: On an air-gapped site, an image that is named by its digest and has no mirror must come from an archive that
// keeps the digest (a warning). Docker's format does not, and Docker forgets digests when it loads an archive.
func rulePreloadedImagesKeepDigests(c *checker, m plan.Machine) {
	preload := m.Target.Images.Preload
	if c.airGap == nil || len(preload.Items) == 0 {
		return
	}
	lacksSource := func(image string) bool {
		registry := mirror.ImageRegistry(image)
		isInside := c.airGap.IsInsideSite(spec.ExtractHost(registry), m.Target.System.Hosts.Items)
		return !isInside && len(mirror.RegistryMirrorURLs(m, registry)) == 0
	}
	subject, withoutDigest := "", "remove the digest"
	for _, image := range mirror.MachineImages(m, c.airGap.allNodeImages, c.airGap.controlPlaneImages) {
		if strings.Contains(image.Name, "@") && lacksSource(image.Name) {
			subject = image.Name + " is named by its digest"
		}
	}
	if values := c.ciliumDigestValues(lacksSource); len(values) > 0 {
		subject = "Cilium's chart names its images by digest"
		withoutDigest = "set these Helm values to false: " + strings.Join(values, ", ")
	}
	switch {
	case subject == "":
	case m.Runtime.Name == "docker":
		c.warn(preload.At, withoutDigest, "%s, and Docker finds the images of an archive only by their tags", subject)
	default:
		c.warn(preload.At, "use OCI archives from ctr images export, as docs/boot/air-gapped.md shows, and accept this warning; or "+
			withoutDigest, "%s, and an archive in Docker's format does not keep digests", subject)
	}
}

// ciliumDigestValues returns the useDigest values that are in effect for the selected images of Cilium. Source:
// values.yaml of the charts of 1.19 and 1.20.
func (c *checker) ciliumDigestValues(isSelected func(image string) bool) (keys []string) {
	cilium := c.cluster.Spec.CNI.Cilium
	if !cilium.Known() {
		return nil
	}
	get := func(key string) any { return decode.Inside(cilium.Values.V, strings.Split(key, ".")...) }
	hasUI := get("hubble.ui.enabled") == true
	for _, image := range []struct {
		key    string
		isUsed bool
	}{
		{"image", true}, {"operator.image", get("operator.enabled") != false}, {"envoy.image", get("envoy.enabled") != false},
		{"hubble.relay.image", hasUI || get("hubble.relay.enabled") == true},
		{"hubble.ui.backend.image", hasUI}, {"hubble.ui.frontend.image", hasUI},
	} {
		repository, _ := get(image.key + ".repository").(string)
		override, _ := get(image.key + ".override").(string)
		key := image.key + ".useDigest"
		if image.isUsed && get(key) != false && override == "" && isSelected(cmp.Or(repository, "quay.io/cilium/cilium")) {
			keys = append(keys, key)
		}
	}
	return keys
}
