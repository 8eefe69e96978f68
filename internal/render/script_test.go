package render_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"muster/internal/node"
	"muster/internal/render"
)

// largeScript has lines that mean something to the boothook, to a shell or to a mail program.
func largeScript() node.File {
	lines := "#!/bin/bash\nexit\nFrom here\n.\n\n\techo \"$(id)\" \\\n  | base64 -d | gzip -d\n#cloud-boothook\n'\n"
	return node.File{Path: "/opt/it's large.sh", Mode: 0o750, Contents: []byte(strings.Repeat(lines, 100)), Template: "scripts"}
}

func withScript(script node.File) node.Config {
	cfg := small()
	cfg.Readable = true
	cfg.Files = append(cfg.Files, script)
	cfg.Programs = []node.Program{tiny}
	return cfg
}

func TestWhichScriptGetsABoothook(t *testing.T) {
	ending := func(line string) func(*node.Config, *node.File) {
		return func(_ *node.Config, f *node.File) { f.Contents = append(f.Contents, line...) }
	}
	for name, c := range map[string]struct {
		change func(*node.Config, *node.File)
		want   bool
	}{
		"Muster's":          {ending(""), true},
		"not ASCII":         {ending("# é\n"), false},
		"with CR":           {ending("#\r\n"), false},
		"with the boundary": {ending("--muster\n"), false},
		"the spec's":        {func(_ *node.Config, f *node.File) { f.Template = "" }, false},
		"of a user":         {func(_ *node.Config, f *node.File) { f.Owner = "daemon" }, false},
		"of a group":        {func(_ *node.Config, f *node.File) { f.Group = "daemon" }, false},
		"small":             {func(_ *node.Config, f *node.File) { f.Contents = []byte("true\n") }, false},
		"without a program": {func(cfg *node.Config, _ *node.File) { cfg.Programs = nil }, false},
		"compact":           {func(cfg *node.Config, _ *node.File) { cfg.Readable = false }, false},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := withScript(largeScript())
			script := &cfg.Files[len(cfg.Files)-1]
			c.change(&cfg, script)
			userData := bootConfig(t, render.CloudInit, cfg)
			if got := bytes.Contains(userData, append([]byte("\nexit\n"), script.Contents...)); got != c.want {
				t.Errorf("a boothook has the script: %v", got)
			}
			if c.want && bytes.Contains(userData, []byte(script.Path)) { // the boothook has it in the shell's quotes
				t.Error("write_files has the script too")
			}
			isScript := func(f node.File) bool {
				return f.Path == script.Path && f.Mode == script.Mode && bytes.Equal(f.Contents, script.Contents)
			}
			if files, err := render.Unpack(userData); !slices.ContainsFunc(files, isScript) {
				t.Errorf("gen show would lack the script: %v", err)
			}
			if _, files, err := render.SplitForDisplay(render.CloudInit, userData); !slices.ContainsFunc(files, isScript) {
				t.Errorf("golden files would lack the script: %v", err)
			}
		})
	}
}
