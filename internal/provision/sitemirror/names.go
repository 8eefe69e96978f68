package sitemirror

import (
	"regexp"
	"strings"

	"github.com/distribution/reference"

	"muster/internal/download/snapshot"
)

// belowSuffix marks a value of Filler.Publish that also covers the private URLs below its own. A name that gen has
// printed lacks it, because the user cannot see which directory the name stands for.
const belowSuffix = "/"

// PublishedName returns the value of Filler.Publish for an image or a URL.
func PublishedName(written string) (string, error) {
	switch {
	case snapshot.IsURLName(written):
		return written, nil
	case urlPattern.MatchString(written) && variablePattern.MatchString(written):
		return snapshot.URLName(urlKey(written)), nil
	case urlPattern.MatchString(written):
		return snapshot.URLName(urlKey(written)) + belowSuffix, nil
	}
	name, err := reference.ParseNormalizedNamed(strings.TrimPrefix(written, "image:"))
	if err != nil {
		return "", err
	}
	return name.Name(), nil
}

// chartVersionPattern matches the name of one version of a chart in a registry.
var chartVersionPattern = regexp.MustCompile(`^oci://[^/]+/.*[:@][^/]+$`)

// itemName converts a value of -skip or -withdraw to the form that snapshot.Selects takes.
func itemName(written string) string {
	if chartVersionPattern.MatchString(written) {
		return written
	}
	if urlPattern.MatchString(written) {
		return snapshot.URLName(urlKey(written))
	}
	image, isImage := strings.CutPrefix(written, "image:")
	if !isImage {
		return strings.TrimPrefix(written, "package:")
	}
	if name, err := reference.ParseNormalizedNamed(image); err == nil && reference.IsNameOnly(name) {
		return name.Name()
	}
	return fullImageName(image)
}

func itemNames(written []string) (names []string) {
	for _, text := range written {
		names = append(names, itemName(text))
	}
	return names
}

// fullImageName returns the name of an image's items, or the text itself if it is invalid.
func fullImageName(written string) string {
	name, err := reference.ParseDockerRef(written)
	if err != nil {
		return written
	}
	return name.String()
}
