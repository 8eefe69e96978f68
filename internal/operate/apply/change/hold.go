package change

import (
	"fmt"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"muster/internal/plan"
)

// HoldBack keeps the files that the cluster's configuration needs after the run. That may differ from the spec's: people
// edit it, and a run with some control planes leaves it as it is.
func (m *Machine) HoldBack(needs []plan.Need) (notApplied []string) {
	m.Differences = slices.DeleteFunc(m.Differences, func(d Difference) bool {
		held := slices.ContainsFunc(needs, func(n plan.Need) bool {
			return n.Path == d.Key && (d.Is == "" || n.Flag == "encryption-provider-config") ||
				d.Is == "" && strings.HasPrefix(d.Key, n.Path+"/") && !slices.Contains(m.Lasting.Needs, n)
		})
		if held {
			notApplied = append(notApplied, d.Key+" stays as it is while the ConfigMap kubeadm-config names it")
		}
		return held
	})
	return notApplied
}

// movesStorage reports whether containerd would not find the containers that run with its planned configuration. The
// kubelet would then start each of them a second time.
func (m *Machine) movesStorage() bool {
	var has, gets map[string]any
	file := m.Plan.Runtime.Config
	_ = toml.Unmarshal([]byte(m.Seen[file]), &has) // containerd does not run with a file that cannot be read
	_ = toml.Unmarshal(m.Files[file].Contents, &gets)
	return storageIn(has) != storageIn(gets)
}

func storageIn(config map[string]any) (text string) {
	defaults := map[string]string{"root": "/var/lib/containerd", "state": "/run/containerd", "snapshotter": "overlayfs"}
	for _, key := range keysOf(config) {
		switch value := config[key].(type) {
		case map[string]any:
			text += storageIn(value)
		case string:
			if usual, counts := defaults[key]; counts && value != "" && value != usual {
				text += fmt.Sprintln(key, value)
			}
		}
	}
	return text
}
