package mirror

import (
	"regexp"
	"strings"

	"github.com/distribution/reference"

	"muster/internal/decode"
)

// OperandImages returns the images that a manifest passes to an operator, which starts them later. They are in the
// arguments and variables of containers, in custom resources, and in pod templates inside ConfigMaps.
func OperandImages(manifest []byte) []string {
	found := operandSearch{stringSet{}, stringSet{}}
	found.registries.add(publicRegistries...)
	for _, image := range containerImageNames(manifest) {
		if name, err := reference.ParseNormalizedNamed(image); err == nil {
			found.registries.add(reference.Domain(name))
		}
	}
	for _, object := range decode.Objects(manifest) {
		switch object["kind"] {
		case "CustomResourceDefinition", "Secret":
		case "ConfigMap":
			found.addEmbeddedImages(object["data"])
		default:
			found.addOperands("", object)
		}
	}
	return found.sorted()
}

// publicRegistries have the operands of an operator whose own image was moved to another registry.
var publicRegistries = []string{"docker.io", "gcr.io", "ghcr.io", "nvcr.io", "public.ecr.aws", "quay.io", "registry.k8s.io"}

// operandSearch collects images. registries are the hosts that are known to be registries.
type operandSearch struct {
	stringSet
	registries stringSet
}

func (s operandSearch) addEmbeddedImages(data any) {
	files, _ := data.(map[string]any)
	for key, value := range files {
		text, _ := value.(string)
		s.addIfImage(key, text)
		if !strings.Contains(text, "containers") {
			continue
		}
		for _, image := range containerImageNames([]byte(text)) {
			if _, err := reference.ParseDockerRef(image); err == nil {
				s.add(image)
			}
		}
	}
}

// addOperands searches the value of a field.
func (s operandSearch) addOperands(field string, value any) {
	switch value := value.(type) {
	case string:
		if imageSettingPattern.MatchString(field) {
			s.addIfImage(field, value)
		}
	case []any:
		previous := ""
		for _, item := range value {
			s.addOperands(field, item)
			if word, isText := item.(string); isText && (field == "args" || field == "command") {
				flag, argument, _ := strings.Cut(word, "=")
				s.addIfImage(flag, argument)
				s.addIfImage(previous, word)
				previous = word
			}
		}
	case map[string]any:
		if field == "env" {
			name, _ := value["name"].(string)
			text, _ := value["value"].(string)
			s.addIfImage(name, text)
		}
		for key, below := range value {
			if key != "metadata" {
				s.addOperands(key, below)
			}
		}
	}
}

var (
	imageSettingPattern = regexp.MustCompile(`(?i)image(name)?$`)
	// qualifiedImagePattern demands a registry and a number in the version, which a taint or an address does not have.
	qualifiedImagePattern = regexp.MustCompile(`^[a-z0-9-]+(\.[a-z0-9-]+)*\.[a-z]+/[^:]+:.*[0-9]`)
)

// addIfImage adds the value of a setting if it is an image with a version. A label or a taint has the same form, so the
// setting's name or the host must confirm it.
func (s operandSearch) addIfImage(setting, value string) {
	name, err := reference.ParseNormalizedNamed(value)
	if err != nil || reference.IsNameOnly(name) {
		return
	}
	isLikely := s.registries[reference.Domain(name)] || strings.Contains(strings.ToLower(setting), "image")
	if imageSettingPattern.MatchString(setting) || (isLikely && qualifiedImagePattern.MatchString(value)) {
		s.add(value)
	}
}

// APIVersions returns the APIs that the CRDs of a manifest add, as helm template --api-versions takes them.
func APIVersions(manifest []byte) []string {
	found := stringSet{}
	for _, object := range decode.Objects(manifest) {
		if object["kind"] != "CustomResourceDefinition" {
			continue
		}
		group, _ := decode.Inside(object, "spec", "group").(string)
		kind, _ := decode.Inside(object, "spec", "names", "kind").(string)
		versions, _ := decode.Inside(object, "spec", "versions").([]any)
		for _, version := range versions {
			fields, _ := version.(map[string]any)
			name, _ := fields["name"].(string)
			found.add(group+"/"+name, group+"/"+name+"/"+kind)
		}
	}
	return found.sorted()
}
