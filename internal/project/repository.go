package project

import (
	"context"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/encryption"
	"muster/internal/decode"
	"muster/internal/generate"
)

// gitRepository asks git about many files at once.
type gitRepository struct {
	ctx     context.Context
	top     string
	options []string
}

// gitFileStatus says why a file is kept out of git. unshared is true if that applies to this clone only.
type gitFileStatus struct {
	excludeReason string
	localOnly     bool
	tracked       bool
}

// gitFileQuery is about one file, by its path in the repository.
type gitFileQuery struct {
	name string
	gitFileStatus
}

// fileStatuses returns an answer for each absolute path. The first reason that applies to a file counts.
func (r gitRepository) fileStatuses(files []string) (map[string]gitFileStatus, error) {
	var all []*gitFileQuery
	for _, file := range files {
		below, err := filepath.Rel(r.top, file)
		if err != nil {
			return nil, err
		}
		q := &gitFileQuery{name: filepath.ToSlash(below)}
		if strings.HasPrefix(q.name, ".git/") {
			q.excludeReason = "it is in the .git directory"
		}
		all = append(all, q)
	}
	for _, step := range []func([]*gitFileQuery) error{r.checkIndex, r.checkIgnored, r.checkFilters, r.checkEncrypted} {
		open := slices.DeleteFunc(slices.Clone(all), func(q *gitFileQuery) bool { return q.excludeReason != "" })
		if len(open) == 0 {
			break
		}
		if err := step(open); err != nil {
			return nil, err
		}
	}
	answers := map[string]gitFileStatus{}
	for i, file := range files {
		answers[file] = all[i].gitFileStatus
	}
	return answers, nil
}

func (r gitRepository) run(input string, args ...string) ([]string, error) {
	return runGit(r.ctx, r.top, input, slices.Concat(r.options, args)...)
}

// formatStdinPaths is the input for --stdin. A colon at the start of a path would have a meaning.
func formatStdinPaths(queries []*gitFileQuery) (list string) {
	for _, q := range queries {
		list += "./" + q.name + "\x00"
	}
	return list
}

// checkIndex lists whole directories, because only the index knows a submodule that was not cloned.
func (r gitRepository) checkIndex(queries []*gitFileQuery) error {
	args := []string{"--literal-pathspecs", "ls-files", "-v", "--stage", "-z", "--"}
	for _, q := range queries {
		first, _, _ := strings.Cut(q.name, "/")
		args = append(args, first)
	}
	entries, err := r.run("", args...)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		const submoduleMode = "160000 "
		facts, name, _ := strings.Cut(entry, "\t")
		tag, mode, _ := strings.Cut(facts, " ")
		for _, q := range queries {
			switch {
			case strings.HasPrefix(mode, submoduleMode) && strings.HasPrefix(q.name, name+"/"):
				q.excludeReason = generate.ReasonInSubmodule
			case name != q.name:
			case strings.ContainsAny(tag, "Ssh"): // skip-worktree or assume-unchanged: people fill a secret into a template
				q.gitFileStatus = gitFileStatus{excludeReason: "git ignores its changes", localOnly: true}
			default:
				q.tracked = true
			}
		}
	}
	return nil
}

func (r gitRepository) checkIgnored(queries []*gitFileQuery) error {
	queries = slices.DeleteFunc(queries, func(q *gitFileQuery) bool { return q.tracked })
	if len(queries) == 0 {
		return nil
	}
	fields, err := r.run(formatStdinPaths(queries), "check-ignore", "--verbose", "--non-matching", "-z", "--stdin")
	if err != nil {
		return err
	}
	for i := range len(fields) / 4 { // the rule's file, line and pattern, and the path
		source, pattern := fields[4*i], fields[4*i+2]
		if pattern != "" && !strings.HasPrefix(pattern, "!") {
			queries[i].gitFileStatus = gitFileStatus{excludeReason: "git ignores it", localOnly: filepath.IsAbs(source) ||
				filepath.Base(source) != ".gitignore"}
		}
	}
	return nil
}

// checkFilters finds git-crypt, transcrypt and similar tools, which encrypt what git stores.
func (r gitRepository) checkFilters(queries []*gitFileQuery) error {
	fields, err := r.run(formatStdinPaths(queries), "check-attr", "-z", "--stdin", "filter")
	if err != nil {
		return err
	}
	for i := range len(fields) / 3 { // the path, the attribute and its value
		if filter := fields[3*i+2]; !slices.Contains([]string{"unspecified", "unset", "set", "lfs"}, filter) {
			queries[i].excludeReason = "git stores it through the filter " + filter
		}
	}
	return nil
}

// checkEncrypted finds files that were decrypted in place, as by sops -d -i. It reads the last commit too, because the plain
// text may already be staged, or the file removed from the index.
func (r gitRepository) checkEncrypted(queries []*gitFileQuery) error {
	var objects string
	var owners []*gitFileQuery
	for _, q := range queries {
		if !strings.Contains(q.name, "\n") { // git reads one name per line
			objects += ":0:" + q.name + "\nHEAD:" + q.name + "\n"
			owners = append(owners, q, q)
		}
	}
	if len(owners) == 0 {
		return nil
	}
	fields, err := r.run(objects, "cat-file", "--batch=%(objectsize)")
	if err != nil {
		return err
	}
	rest := strings.Join(fields, "\x00")
	for _, q := range owners {
		var header string
		header, rest, _ = strings.Cut(rest, "\n")
		size, err := strconv.Atoi(header)
		if err != nil { // git reports this version as missing
			continue
		}
		if format, encrypted := encryption.Detect(decode.ToUTF8([]byte(rest[:size]))); encrypted {
			q.excludeReason = "git stores it encrypted with " + format.Tool
		}
		rest = rest[size+1:]
	}
	return nil
}
