package sitemirror

import (
	"context"
	"errors"
	"maps"
	"strings"
	"sync"

	"muster/internal/download/debian"
	"muster/internal/spec"
)

// The directories of the mirror whose upstream is one of Debian's many mirrors.
const (
	debianDir         = debian.ArchiveName
	debianSecurityDir = debian.ArchiveName + "-security"
)

// upstreamChooser applies -upstream, and finds a mirror of Debian. It is safe for concurrent use.
type upstreamChooser struct {
	chosen  map[string]string
	archive debian.Archive
	search  sync.Once
	// debianURL is empty until search has run, and if it has found nothing.
	debianURL string
}

func (f Filler) newUpstreamChooser(s *store) *upstreamChooser {
	c := &upstreamChooser{chosen: maps.Clone(s.lock.Upstreams), archive: f.Archive}
	c.archive.Cache = s.cache
	return c
}

// Upstream implements online.Fill.
func (c *upstreamChooser) Upstream(ctx context.Context, file spec.MirrorPath) (string, error) {
	_, hostAndPath, _ := strings.Cut(file.Upstream(), "://")
	dir, rest, _ := strings.Cut(hostAndPath, "/")
	if base, isChosen := c.chosen[dir]; isChosen {
		return base + "/" + rest, nil
	}
	if dir != debianDir && dir != debianSecurityDir {
		return file.Upstream(), nil
	}
	c.search.Do(func() {
		c.debianURL = c.chosen[debianDir]
		if c.debianURL == "" {
			c.debianURL = c.archive.FindMirror(ctx)
		}
	})
	if c.debianURL == "" {
		return "", errors.New("this computer's apt sources have no mirror of Debian: add -upstream debian=URL with one from " +
			"https://www.debian.org/mirror/list")
	}
	return c.debianURL + strings.TrimPrefix(dir, debianDir) + "/" + rest, nil
}
