package spec

import "path"

// MergeKey returns the name, by which the charts of several files of a spec are merged.
func (c Chart) MergeKey() string { return c.Name.V }

// MergeKey returns the file or URL, by which the manifests of several files of a spec are merged.
func (m Manifest) MergeKey() string { return path.Clean(m.File.V) + " " + m.URL.V }

// ItemName returns the name, by which a later file of a spec keeps a repository of an earlier one.
func (r Repository) ItemName() string { return r.Name.V }
