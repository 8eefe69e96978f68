package spec

import (
	"cmp"
	_ "embed" // of words.txt
	"reflect"
	"slices"
	"strings"
	"sync"

	"muster/internal/decode"
	"muster/internal/kube"
)

// wordsFile has what other tools call the spec's keys. Its first lines say how to read it.
//
//go:embed words.txt
var wordsFile string

// OtherWords are what other tools call the spec's keys: those of words.txt, and the settings of Kubernetes' programs and of Docker.
func (Cluster) OtherWords() decode.Words { return otherWords() }

var otherWords = sync.OnceValue(func() decode.Words {
	table := wordTable{blocks: map[string]*decode.Hints{}, answered: map[string]bool{}}
	table.read(wordsFile)
	table.addSettings()
	words := decode.Words{Anywhere: *table.blocks["anywhere"], In: map[reflect.Type]decode.Hints{}}
	for name, block := range blockTypes() {
		if hints := table.blocks[name]; hints != nil {
			words.In[block] = *hints
		}
	}
	return words
})

// blockTypes returns the types of the spec's blocks by their names, with those that are inlined into others.
func blockTypes() map[string]reflect.Type {
	types := map[string]reflect.Type{}
	decode.WalkType[Spec](func(p decode.Part) bool {
		if p.IsBlock() {
			block := reflect.TypeOf(p.Value).Elem()
			types[block.Name()] = block
			for _, f := range reflect.VisibleFields(block) {
				if f.Anonymous {
					types[f.Type.Name()] = f.Type
				}
			}
		}
		return true
	})
	return types
}

// wordTable has the words of each block.
type wordTable struct {
	blocks map[string]*decode.Hints
	// answered has BLOCK WORD, in plain spelling, for each word with an answer.
	answered map[string]bool
}

func (t wordTable) read(file string) {
	answer := ""
	for line := range strings.Lines(file) {
		line = strings.TrimSuffix(line, "\n")
		words, indented := strings.CutPrefix(line, "\t")
		switch {
		case line == "" || line[0] == '#':
		case !indented:
			answer = line
		default:
			name, list, _ := strings.Cut(words, ": ")
			for word := range strings.SplitSeq(list, ", ") {
				t.add(name, word, answer)
			}
		}
	}
}

// add gives a word of a block its answer, unless it has one already. words.txt explains the name of the block and the answer.
func (t wordTable) add(name, word, answer string) {
	block, onPurpose := strings.CutSuffix(name, "!")
	hints := t.blocks[block]
	if hints == nil {
		hints = &decode.Hints{Meant: map[string]string{}, Instead: map[string]string{}, Refused: map[string]string{},
			Wraps: map[string]string{}}
		t.blocks[block] = hints
	}
	if path, wraps := strings.CutPrefix(answer, "has keys of "); wraps {
		hints.Wraps[word] = path
		return
	}
	key := block + " " + decode.PlainSpelling(word)
	if t.answered[key] {
		return
	}
	t.answered[key] = true
	if setting, same := strings.CutPrefix(answer, "as "); same {
		answer = reserved()[setting]
	}
	path, meant := strings.CutPrefix(answer, "= ")
	switch {
	case answer == "never propose":
		hints.Unfit = append(hints.Unfit, word)
	case meant:
		hints.Meant[word] = path
	case onPurpose:
		hints.Refused[word] = answer
	default:
		hints.Instead[word] = answer
	}
}

// addSettings adds the flags and keys of programs, as people write them into the block of the program or next to it.
func (t wordTable) addSettings() {
	elsewhere := reservedKubeletKeyAdvice()
	for _, key := range kube.FieldNames("KubeletConfiguration") {
		t.add("Kubelet", key, cmp.Or(elsewhere[key], "use config: {"+key+": ...}"))
		if elsewhere[key] == "" && t.blocks["anywhere"].Meant[key] == "" {
			t.add("Registration", key, "use kubelet: {config: {"+key+": ...}}")
		}
	}
	for _, key := range kube.FieldNames("KubeProxyConfiguration") {
		t.add("Proxy", key, "use proxy: {config: {"+key+": ...}} under spec.kubernetes")
	}
	for _, keys := range DockerKeys {
		for key := range strings.FieldsSeq(keys) {
			t.add("Docker", key, "use daemon: {"+key+": ...}")
		}
	}
	own := decode.Keys[MachineKubernetes]()
	for _, key := range decode.Keys[Kubernetes]() {
		if !slices.Contains(own, key) {
			t.add("MachineKubernetes!", key, "it applies to the whole cluster; move it to spec.kubernetes")
		}
	}
	t.addFlags()
}

// addFlags adds the flags of Kubernetes' programs, except those that are also keys of the spec or words with an answer anywhere.
func (t wordTable) addFlags() {
	keys := map[string]bool{}
	decode.WalkType[Spec](func(p decode.Part) bool {
		for _, key := range p.Keys {
			keys[decode.PlainSpelling(key)] = true
		}
		return true
	})
	newest := kube.Version{Major: 1, Minor: kube.NewestMinor}
	controlPlane := []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"}
	for _, p := range []struct{ program, key, block string }{
		{"kubelet", "kubelet", "Kubelet"}, {"etcd", "etcd", "Etcd"}, {"kube-apiserver", "apiServer", "APIServer"},
		{"kube-controller-manager", "controllerManager", "Component"}, {"kube-scheduler", "scheduler", "Component"},
	} {
		owned := reservedFlags(p.program)
		for _, flag := range newest.Flags(p.program) {
			spelling := decode.PlainSpelling(flag)
			if keys[spelling] || t.answered["anywhere "+spelling] || (p.program == "kubelet" && owned[flag] != "") {
				continue
			}
			t.add(p.block, flag, cmp.Or(owned[flag], "use extraArgs: {"+flag+": ...}"))
			instead := "use " + p.key + ": {extraArgs: {" + flag + ": ...}}"
			has := func(program string) bool { return newest.HasFlag(program, flag) }
			switch {
			case p.program == "kubelet":
				t.add("Registration", flag, instead)
			case !slices.Contains(controlPlane, p.program):
			case owned[flag] == "" &&
				slices.ContainsFunc(controlPlane, func(other string) bool { return other != p.program && has(other) }):
				t.add("Kubernetes", flag, instead+", and the same for the other programs")
			default:
				t.add("Kubernetes", flag, cmp.Or(owned[flag], instead))
			}
		}
	}
}
