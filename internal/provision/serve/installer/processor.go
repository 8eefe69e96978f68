package installer

import (
	"fmt"
	"slices"
	"strings"
)

const x86V2Flags = "cx16 lahf_lm popcnt pni sse4_1 sse4_2 ssse3"

// cpuFlagsByLevel maps each x86-64 psABI level to its required /proc/cpuinfo flags. pni is SSE3, and abm is LZCNT.
var cpuFlagsByLevel = map[string]string{
	"x86-64-v2": x86V2Flags,
	"x86-64-v3": x86V2Flags + " abm avx avx2 bmi1 bmi2 f16c fma movbe xsave",
}

// CheckProcessor returns a refusal if the CPU is known not to support an x86-64 level. An empty level always passes.
func (r *Report) CheckProcessor(level string) *Refusal {
	lacking := slices.DeleteFunc(strings.Fields(cpuFlagsByLevel[level]),
		func(flag string) bool { return slices.Contains(r.cpuFlags, flag) })
	if len(r.cpuFlags) == 0 || len(lacking) == 0 {
		return nil
	}
	return &Refusal{
		Cause: fmt.Sprintf("the profile's system needs a processor with %s, and this one lacks %s", level, strings.Join(lacking, ", ")),
		Fix:   "take another profile, or with -image a build for older processors; give a virtual machine its host's CPU type",
	}
}
