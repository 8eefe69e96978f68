package main

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/project"
)

// Sources of the spec if -spec is not given, and the file name for standard input.
const (
	specEnvVar    = "MUSTER_SPEC"
	defaultSpec   = project.DefaultSpec
	standardInput = project.StandardInput
)

// findSpec resolves the paths of the spec files, the secrets file and the output directory from the flags and their
// defaults.
func (ws *workspace) findSpec(c *cobra.Command) error {
	ws.secrets = ws.proc.path(ws.secrets)
	ws.out = ws.proc.path(ws.out)
	if err := ws.findSpecFiles(c); err != nil {
		return err
	}
	out := c.Flags().Lookup("out")
	ws.hasOutFlag = out != nil && out.DefValue == defaultOutDir
	ws.outFlagSet = ws.hasOutFlag && out.Changed
	return nil
}

// chooseDefaultOutDir sets the output directory of a run without -out. It warns if two directories hold boot configs
// of this cluster. A command that has no such flag uses only the spec's name, because the choice reads the secrets.
func (ws *workspace) chooseDefaultOutDir(p *project.Project) {
	p.Out = p.DirNamedAfterSpec(defaultOutDir)
	unused := ""
	if ws.hasOutFlag {
		p.Out, unused = p.ChooseOutDir()
	}
	if unused != "" {
		ws.ui.warnf("both %s and %s contain boot configs of this cluster, and this run uses %[1]s: delete the outdated "+
			"directory", p.Out, unused)
	}
	ws.out = p.Out
}

// defaultRenderDir returns the directory that gen render writes without -out. Commands that have no output directory
// use it in their hints.
func (ws *workspace) defaultRenderDir() string {
	dir, _ := ws.project().ChooseOutDir()
	return dir
}

func (ws *workspace) findSpecFiles(c *cobra.Command) error {
	flag := c.Flags().Lookup("spec")
	if flag == nil {
		return nil
	}
	ws.specFlagSet = flag.Changed
	if ws.specFlagSet {
		ws.setSpecFiles(ws.specFlagValues)
	}
	switch ofProfile := c.Flags().Changed("profile"); {
	case ws.specFlagSet && ofProfile:
		return wrongUsage("name a spec or a profile, not both")
	case ws.specFlagSet || ofProfile:
		return nil
	}
	ws.setSpecFiles(ws.proc.splitSpecList(ws.proc.defaultSpecList()))
	if _, err := os.Stat(ws.spec); ws.proc.getenv(specEnvVar) == "" && errors.Is(err, fs.ErrNotExist) {
		if other := findWithOtherYAMLExtension(ws.spec); other != "" {
			return wrongUsage("no spec is named, and this directory has %s but no %s: pass -spec %[1]s", other, ws.spec)
		}
		return wrongUsage("no spec is named, and this directory has no %s: pass -spec FILE, or create a spec with %s init %s",
			defaultSpec, executableName(), defaultSpec)
	}
	return nil
}

// findWithOtherYAMLExtension returns NAME.yml for a missing NAME.yaml, or the reverse. It returns "" if that file does
// not exist either.
func findWithOtherYAMLExtension(missing string) string {
	for _, endings := range [][2]string{{".yaml", ".yml"}, {".yml", ".yaml"}} {
		if name, has := strings.CutSuffix(missing, endings[0]); has {
			if _, err := os.Stat(name + endings[1]); err == nil {
				return name + endings[1]
			}
		}
	}
	return ""
}

// defaultSpecList returns $MUSTER_SPEC, or cluster.yaml if the variable is not set.
func (p *processEnv) defaultSpecList() string { return cmp.Or(p.getenv(specEnvVar), defaultSpec) }

// specFiles returns all files of the spec, in merge order.
func (s *clusterSelection) specFiles() []string { return append(slices.Clone(s.bases), s.spec) }

func (ws *workspace) setSpecFiles(files []string) {
	last := len(files) - 1
	ws.bases = nil
	for _, file := range files[:last] {
		ws.bases = append(ws.bases, ws.proc.path(file))
	}
	ws.spec = ws.proc.path(files[last])
}

// splitSpecList splits a PATH-style list of spec files. If a file exists with the whole list as its name, the list is
// not split.
func (p *processEnv) splitSpecList(list string) []string {
	if _, err := os.Stat(p.path(list)); err == nil {
		return []string{list}
	}
	return strings.Split(list, string(filepath.ListSeparator))
}

// absoluteSpecList returns the spec files as a PATH-style list of absolute paths, so a later run can use the list in
// any directory.
func (s *clusterSelection) absoluteSpecList() string {
	files := s.specFiles()
	for i, file := range files {
		if full, err := filepath.Abs(file); err == nil && !isPipe(file) {
			files[i] = full
		}
	}
	return strings.Join(files, string(filepath.ListSeparator))
}
