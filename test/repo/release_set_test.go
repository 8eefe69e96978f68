package repo_test

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// provenBy maps each entry of tier 1 in the support matrix to the cases that prove it.
var provenBy = map[string]string{
	"`debian13-containerd2`": "Plain_FirstScreen",
	"`debian13-containerd`":  "Debian13_Tutorial",
	"`debian12-containerd`":  "Prebuilt_Cluster",
	"`gen up`":               "Cloud_Up",
	"`gen serve`":            "Cloud_Serve",
	"[Installed machines](../boot/installed.md)": "Installed_Cluster Installed_Dnf",

	"cgroup v1 and v2":      "CentOS7_Tutorial Cloud_Up",
	"AppArmor on Debian 13": "Cloud_Up",
	"`hardening: cis`":      "Prebuilt_Hardened",

	"flannel":                       "Prebuilt_Cluster",
	"Cilium":                        "Production_Updates",
	"VIP":                           "Debian12_VirtualIP",
	"dual-stack":                    "Flatcar_DualStack",
	"firewall":                      "Apply_Defaults",
	"iptables to nftables and back": "Apply_Proxy",

	"registries":               "Debian12_Recipes",
	"mirrors":                  "Debian12_BakedImage",
	"baked images":             "Debian12_BakedImage",
	"`gen mirror` with Debian": "Apply_Mirror",

	"1.33 to 1.34":    "Apply_Mirror",
	"1.36 to 1.37":    "Apply_Current",
	"apt updates":     "Apply_Mirror",
	"Debian 12 to 13": "Apply_NextSystem",

	"backup and restore":  "Prebuilt_Hardened Production_Recovery",
	"secrets rotation":    "Apply_Mirror",
	"certificate renewal": "Debian12_VirtualIP",
	"`gen remove`":        "Installed_Cluster",
	"`gen status -check`": "Apply_Status",
	"`gen logs`":          "Apply_SickMachine",
	"`gen drain`":         "Apply_SickMachine",
}

// tierOneClaims reads the tables of the support matrix. They have either a column Tier, which follows the entry, or a
// column Tier 1, which lists entries.
func tierOneClaims(t *testing.T) (claims []string) {
	t.Helper()
	page, err := os.ReadFile("../../docs/start/support.md")
	if err != nil {
		t.Fatal(err)
	}
	for table := range strings.SplitSeq(string(page), "\n\n|") {
		table, _, _ = strings.Cut(table, "\n\n")
		var rows [][]string
		for line := range strings.Lines(table) {
			cells := strings.Split(strings.Trim(line, "|\n"), "|")
			for i := range cells {
				cells[i] = strings.TrimSpace(cells[i])
			}
			rows = append(rows, cells)
		}
		tier, list := slices.Index(rows[0], "Tier"), slices.Index(rows[0], "Tier 1")
		for _, row := range rows[1:] {
			switch {
			case tier > 0 && row[tier] == "1":
				claims = append(claims, row[tier-1])
			case list > 0 && row[list] != "" && row[list] != "---":
				claims = append(claims, strings.Split(row[list], ", ")...)
			}
		}
	}
	return claims
}

// casesIn returns the words of Makefile variables.
func casesIn(t *testing.T, variables string) []string {
	t.Helper()
	out, err := exec.Command("make", "--no-print-directory", "-C", "../..", "--eval", "names: ; @echo "+variables, "names").Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(string(out))
}

func TestReleaseSetProvesTierOne(t *testing.T) {
	set := casesIn(t, "$(RELEASE_TIER_1) $(RELEASE_TIER_2)")
	all := casesIn(t, "$(E2E_CASES)")
	for _, name := range set {
		if !slices.Contains(all, name) {
			t.Errorf("the release set has %s, which is no case", name)
		}
	}
	skippable := casesIn(t, "$(foreach name,$(RELEASE_TIER_1) $(RELEASE_TIER_2),$(if $(e2e_subject_$(name)),$(name)))")
	if len(skippable) > 0 {
		t.Errorf("%v have a subject, so a release could leave them out", skippable)
	}
	claims := tierOneClaims(t)
	for _, claim := range claims {
		if provenBy[claim] == "" {
			t.Errorf("no case proves %s: add one to provenBy and to the release set, or move the entry to tier 2", claim)
		}
	}
	for claim, cases := range provenBy {
		if !slices.Contains(claims, claim) {
			t.Errorf("tier 1 of the support matrix has no entry %s", claim)
		}
		for name := range strings.FieldsSeq(cases) {
			if !slices.Contains(set, name) {
				t.Errorf("%s proves %s, and is not in the release set", name, claim)
			}
		}
	}
}
