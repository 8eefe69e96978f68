// Command outdated prints what is getting old in muster: `make outdated`. It reads the versions of Kubernetes that there
// are, and asks the Go module proxy for those of the other pinned programs.
package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"muster/internal/base/problem"
	"muster/internal/kube"
	"muster/profiles"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "outdated:", err)
		os.Exit(1)
	}
}

func run() error {
	text, err := io.ReadAll(os.Stdin)
	if err != nil || len(text) == 0 {
		return fmt.Errorf("there are no versions to compare with: %v", err)
	}
	there := strings.Fields(string(text))
	all, err := deadlines()
	if err != nil {
		return err
	}
	programs, unknown := newerPrograms(pins(), moduleVersions)
	lines := slices.Concat(kube.FindNewerReleases(there), profiles.ReportMissingDigests(there), programs, near(all, time.Now()))
	for _, line := range lines {
		fmt.Println(line)
	}
	if len(lines) == 0 {
		fmt.Println("muster knows the newest releases of what could be compared, and nothing in it expires soon")
	}
	for _, line := range unknown {
		fmt.Println("not compared: " + line)
	}
	return nil
}

// builtinProfiles returns the profiles that come with gen.
func builtinProfiles() []*profiles.Profile {
	var all []*profiles.Profile
	for _, name := range profiles.Names(profiles.Builtin) {
		data, _ := profiles.Builtin.ReadFile(name + ".yaml") // it is there
		all = append(all, profiles.Read(data, name+".yaml", &problem.List{}))
	}
	return all
}
