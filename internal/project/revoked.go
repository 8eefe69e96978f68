package project

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/decode"
	"muster/internal/spec"
)

// UpdateRevokedList adds and removes entries (nodes/NAME or pools/NAME) in spec.revoked. The last entry of add is the
// node or pool that this run has revoked. It returns the changed file, or "" if the list was already up to date. An
// error describes the manual edit that is needed.
func (p *Project) UpdateRevokedList(cluster *spec.Cluster, add, remove []string) (file string, err error) {
	read := decode.Strings(cluster.Spec.Revoked)
	// Except for the newly revoked entry, skip entries that were in the spec when it was read. If such an entry is now
	// gone from the file, another run has reopened it.
	news := slices.DeleteFunc(slices.Clone(add), func(dir string) bool {
		return slices.Contains(read, dir) && dir != add[len(add)-1]
	})
	file = p.fileForRevokedList(cluster)
	var inherited []string
	if p.SpecLayers().Origin(cluster.Spec.Revoked.At).File != file {
		inherited = read
	}
	was := read
	changed, err := editSpec(file, func(text []byte) ([]byte, error) {
		var now struct{ Spec struct{ Revoked []string } }
		now.Spec.Revoked = inherited
		if yaml.Unmarshal(text, &now) != nil { // drop the parser's error, which may quote a secret
			return nil, fmt.Errorf("%s has errors by now", file)
		}
		was = now.Spec.Revoked
		list := updateStringList(was, news, remove)
		if slices.Equal(list, was) {
			return text, nil
		}
		edited, ok := replaceRevokedList(string(text), list, len(p.Bases) > 0)
		if !ok {
			return nil, fmt.Errorf("gen finds no safe place for the list in %s", file)
		}
		return []byte(edited), nil
	})
	if list := updateStringList(was, news, remove); err != nil && !slices.Equal(list, was) {
		return "", fmt.Errorf("the spec is not changed (%w): add revoked: [%s] under spec manually", err, strings.Join(list, ", "))
	}
	if !changed {
		return "", nil
	}
	return file, nil
}

func updateStringList(list, add, remove []string) []string {
	list = slices.DeleteFunc(slices.Clone(list), func(dir string) bool { return slices.Contains(remove, dir) })
	for _, dir := range add {
		if !slices.Contains(list, dir) {
			list = append(list, dir)
		}
	}
	return list
}

// fileForRevokedList returns the spec file in which to edit spec.revoked. This is the file that sets the cluster's
// name, because earlier files may be shared with other clusters. If a later file already sets the list, that file is
// returned, because it overrides the earlier ones.
func (p *Project) fileForRevokedList(cluster *spec.Cluster) string {
	files := p.SpecFiles()
	at := slices.Index(files, p.SpecLayers().Origin(cluster.Metadata.Name.At).File)
	if cluster.Spec.Revoked.Set {
		at = max(at, slices.Index(files, p.SpecLayers().Origin(cluster.Spec.Revoked.At).File))
	}
	if at < 0 {
		return p.Spec
	}
	return files[at]
}

// replaceRevokedList returns the spec's text with spec.revoked set to list. It preserves all other lines, and the
// comments of the remaining entries. If keepEmpty is true, an empty list is written as [], so it overrides the list in
// an earlier file.
func replaceRevokedList(text string, list []string, keepEmpty bool) (edited string, ok bool) {
	var root yaml.Node
	if yaml.Unmarshal([]byte(text), &root) != nil || len(root.Content) == 0 {
		return "", false
	}
	specKey, block := findMappingEntry(root.Content[0], "spec")
	if block == nil || len(block.Content) == 0 || block.Style == yaml.FlowStyle {
		return "", false
	}
	end := "\n"
	if strings.Contains(text, "\r\n") {
		end = "\r\n"
	}
	lines := slices.Collect(strings.Lines(strings.TrimSuffix(text, end) + end))
	indent := strings.Repeat(" ", block.Content[0].Column-1)
	own := []string{indent + "revoked:" + end}
	dash := indent + "  - "
	missing := slices.Clone(list)
	from, to := specKey.Line, specKey.Line // the range of lines to replace
	switch key, items := findMappingEntry(block, "revoked"); {
	case key == nil:
	case items.Style == yaml.FlowStyle || len(items.Content) == 0:
		from, to = key.Line-1, key.Line
		if comment := key.LineComment + items.LineComment; comment != "" {
			own[0] = indent + "revoked: " + strings.TrimSpace(comment) + end
		}
	default:
		from, to = key.Line-1, items.Content[len(items.Content)-1].Line
		dash = strings.Repeat(" ", items.Column-1) + "- "
		own = slices.Clone(lines[from:to])
		for _, item := range items.Content {
			if !slices.Contains(list, item.Value) {
				own[item.Line-1-from] = ""
			}
			missing = slices.DeleteFunc(missing, func(dir string) bool { return dir == item.Value })
		}
	}
	for _, dir := range missing {
		own = append(own, dash+dir+end)
	}
	if len(list) == 0 && keepEmpty {
		own = []string{indent + "revoked: []" + end}
	} else if len(list) == 0 {
		own = nil
	}
	edited = strings.Join(slices.Replace(lines, from, to, own...), "")
	return edited, onlyRevokedListDiffers(text, edited, list)
}

// findMappingEntry returns the key and value nodes of the named entry in a YAML mapping, or nil.
func findMappingEntry(mapping *yaml.Node, name string) (key, value *yaml.Node) {
	for i := 0; mapping.Kind == yaml.MappingNode && i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == name {
			return mapping.Content[i], mapping.Content[i+1]
		}
	}
	return nil, nil
}

// onlyRevokedListDiffers reports whether spec.revoked equals list in the edited spec, and all other values are
// unchanged.
func onlyRevokedListDiffers(text, edited string, list []string) bool {
	var was, is struct {
		Spec struct {
			Revoked []string
			Others  map[string]any `yaml:",inline"`
		}
		Others map[string]any `yaml:",inline"`
	}
	if yaml.Unmarshal([]byte(text), &was) != nil || yaml.Unmarshal([]byte(edited), &is) != nil {
		return false
	}
	was.Spec.Revoked = is.Spec.Revoked
	return slices.Equal(is.Spec.Revoked, list) && reflect.DeepEqual(was, is)
}
