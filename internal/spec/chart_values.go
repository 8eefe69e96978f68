package spec

import (
	"errors"
	"maps"

	"muster/internal/base/problem"
	"muster/internal/base/urltext"
	"muster/internal/decode"
)

// WithheldPlaceholder is the only key and value that stands in for a values file that is not read because it is
// secret.
const WithheldPlaceholder = urltext.Placeholder

// MergeValuesFiles merges each chart's valuesFiles into its values. Inline values take precedence. Call it once,
// before Default, because some defaults depend on the CNI plugin's values.
func (c *Cluster) MergeValuesFiles(readFile func(string) ([]byte, error), problems *problem.List) {
	read := func(name Value[string]) map[string]any {
		if what, _ := validateLocalFilePath(name.V); what != "" { // ruleStringMatchesPattern reports the invalid path
			return nil
		}
		data, err := readFile(name.V)
		if errors.Is(err, ErrWithheld) {
			return map[string]any{WithheldPlaceholder: WithheldPlaceholder}
		}
		if err != nil {
			problems.Errorf(name.At, UnreadableFileAdvice("values", err), "the values cannot be read: %v", err)
			return nil
		}
		if len(data) == 0 { // A failed decryption can leave an empty file.
			problems.Warnf(name.At, "put {} in the file if it should have no values", "%s is empty", name.V)
		}
		values, mistake := decode.ParseHelmValues(data)
		if mistake != nil {
			mistake.File = Beside(problems.File, name.V)
			problems.Add(*mistake)
		}
		return values
	}
	cni := &c.Spec.CNI
	cni.Cilium.Values = mergeValuesWithFiles(cni.Cilium.Values, cni.Cilium.ValuesFiles, read)
	cni.Calico.Values = mergeValuesWithFiles(cni.Calico.Values, cni.Calico.ValuesFiles, read)
	for i, chart := range c.Spec.Charts.Items {
		c.Spec.Charts.Items[i].Values = mergeValuesWithFiles(chart.Values, chart.ValuesFiles, read)
	}
}

func mergeValuesWithFiles(inline Free, files List[Value[string]], read func(Value[string]) map[string]any) Free {
	own, isMapping := inline.V.(map[string]any)
	if len(files.Items) == 0 || (inline.Set && !isMapping) { // ruleFreeFormBlockIsMapping reports values that are not a mapping.
		return inline
	}
	var layers []Free
	var values map[string]any
	for _, name := range files.Items {
		ofFile := read(name)
		layers = append(layers, Free{At: name.At, V: ofFile})
		values = decode.MergeHelmValues(values, ofFile)
	}
	merged := Free{At: inline.At.Or(files.At), V: decode.MergeHelmValues(values, own), Set: true, Keys: map[string]At{}}
	maps.Copy(merged.Keys, inline.Keys)
	recordKeyPositions(merged, append(layers, inline))
	return merged
}

// recordKeyPositions sets the position of each merged key from the last layer that has the key. For a values file, the
// position is the spec line that names the file, with a path such as valuesFiles[0].KEY.
func recordKeyPositions(merged Free, layers []Free) {
	values, _ := merged.V.(map[string]any)
	for key := range values {
		var having []Free
		for _, layer := range layers {
			if reached, _ := decode.Follow(layer.V, []string{key}); len(reached) > 0 {
				having = append(having, layer.Below(key))
			}
		}
		merged.Keys[decode.JoinPath(merged.Path, key)] = having[len(having)-1].At
		recordKeyPositions(merged.Below(key), having)
	}
}
