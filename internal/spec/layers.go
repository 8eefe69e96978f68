package spec

import "path"

// MergeKey returns the chart's name, which identifies the chart when several spec files are merged.
func (c Chart) MergeKey() string { return c.Name.V }

// MergeKey returns the manifest's path or URL, which identifies the manifest when several spec files are merged.
func (m Manifest) MergeKey() string { return path.Clean(m.File.V) + " " + m.URL.V }

// ItemName returns the repository's name. A later spec file lists this name to keep a repository from an earlier file.
func (r Repository) ItemName() string { return r.Name.V }
