package sitemirror

import (
	"strings"

	"github.com/distribution/reference"

	"muster/internal/download/snapshot"
)

// PublishedName returns the value of Filler.Publish for an image or a URL.
func PublishedName(written string) (string, error) {
	if urlPattern.MatchString(written) || snapshot.IsURLName(written) {
		return itemName(written), nil
	}
	name, err := reference.ParseNormalizedNamed(strings.TrimPrefix(written, "image:"))
	if err != nil {
		return "", err
	}
	return name.Name(), nil
}

// itemName converts a value of -skip or -withdraw to the form that snapshot.Selects takes.
func itemName(written string) string {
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
