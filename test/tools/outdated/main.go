// Command outdated reads the versions of Kubernetes that there are, and prints those that muster or its profiles do not know yet:
// `make outdated`.
package main

import (
	"fmt"
	"io"
	"os"
	"strings"

	"muster/internal/kube"
	"muster/profiles"
)

func main() {
	text, err := io.ReadAll(os.Stdin)
	if err != nil || len(text) == 0 {
		fmt.Fprintf(os.Stderr, "outdated: there are no versions to compare with: %v\n", err)
		os.Exit(1)
	}
	there := strings.Fields(string(text))
	lines := append(kube.Outdated(there), profiles.WithoutDigests(there)...)
	for _, line := range lines {
		fmt.Println(line)
	}
	if len(lines) == 0 {
		fmt.Println("muster knows the newest patch of each minor version")
	}
}
