package plan

import (
	"slices"
	"strings"
	"testing"

	"muster/internal/decode"
)

// plannedWith returns the plan of the small spec's machine with another profile and further lines. It must have no
// problems.
func plannedWith(t *testing.T, profile, more string) Machine {
	t.Helper()
	machines, problems := planned(t, strings.Replace(small, "debian12-containerd", profile, 1)+more+"\n")
	if len(problems) > 0 {
		t.Fatalf("%s with %s: problems are %v", profile, more, problems)
	}
	return machines[0]
}

// TestUserWithNameOfGroup: useradd makes no user if it cannot make a group of the same name. So such a user gets none.
func TestUserWithNameOfGroup(t *testing.T) {
	for name, p := range builtin() {
		groups := slices.Concat(decode.Strings(p.Groups), decode.Strings(p.OtherGroups))
		m := plannedWith(t, name, "  users: [{name: ops}, {name: "+strings.Join(groups, "}, {name: ")+"}]")
		for _, u := range m.Config.Users {
			if u.NoOwnGroup != (u.Name != "ops") || len(u.Groups) > 0 {
				t.Errorf("%s: user %s is %+v", name, u.Name, u)
			}
		}
		m = plannedWith(t, name, "  users: [{name: admin}]\n  files: [{path: /opt/x, contents: x, owner: \"admin:admin\"}]")
		if got := m.Config.Users[0].NoOwnGroup; got != strings.HasPrefix(name, "ubuntu") {
			t.Errorf("%s: admin gets no group of that name: %v", name, got)
		}
	}
	m := plannedWith(t, "debian12-containerd", "  users: [{name: rdma}]\n  files: [{path: /opt/x, contents: x, owner: \"root:rdma\"}]")
	if m.Config.Users[0].NoOwnGroup {
		t.Error("a file belongs to a group that only some images have, and that nothing makes")
	}
}

// TestGroupsBelowUsr: Ignition's useradd fails for a group that is not in /etc/group, and the machine then does not
// boot.
func TestGroupsBelowUsr(t *testing.T) {
	for profile, want := range map[string]struct{ atOnce, later string }{
		"flatcar-containerd":  {"first wheel", "adm video"},
		"fcos-containerd":     {"adm first wheel", "video"},
		"debian12-containerd": {"adm first video wheel", ""},
	} {
		m := plannedWith(t, profile, "  users: [{name: first}, {name: ops, groups: [adm, first, video, wheel]}]")
		if got := strings.Join(m.Config.Users[1].Groups, " "); got != want.atOnce {
			t.Errorf("%s: useradd gets the groups %s, want %s", profile, got, want.atOnce)
		}
		var later []string
		for _, rest := range strings.Split(fileOf(m, ConfFile), "usermod --append --groups ")[1:] {
			later = append(later, strings.Fields(rest)[0])
		}
		if got := strings.Join(later, " "); got != want.later {
			t.Errorf("%s: usermod gets the groups %s, want %s", profile, got, want.later)
		}
	}
}
