package plan

import (
	"fmt"
	"regexp"
	"testing"
)

func TestStaticMemoryManagerLosesItsStateAtBoot(t *testing.T) {
	state := regexp.MustCompile(`[/\w]*memory_manager_state`)
	for kubelet, want := range map[string]string{
		"config: {memoryManagerPolicy: None}":                         "",
		"config: {memoryManagerPolicy: Static}":                       "/var/lib/kubelet/memory_manager_state",
		"extraArgs: {memory-manager-policy: Static, root-dir: /data}": "/data/memory_manager_state",
	} {
		if got := state.FindString(fmt.Sprint(planeWithSettings(t, "kubelet: {"+kubelet+"}").Config.Units)); got != want {
			t.Errorf("with %s, the kubelet's unit removes %q, want %q", kubelet, got, want)
		}
	}
}
