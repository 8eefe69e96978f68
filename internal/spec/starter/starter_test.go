package starter_test

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/spec"
	"muster/internal/spec/starter"
	"muster/profiles"
)

func choose(t *testing.T, name string) starter.Options {
	t.Helper()
	file, data, err := profiles.Find(name)
	if err != nil {
		t.Fatal(err)
	}
	return starter.Options{Name: name, Profile: profiles.Read(data, file, &problem.List{}),
		Keys: []string{"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+"}}
}

// One profile of each format meets each platform, and the others meet some. Sizes and architectures take turns.
func TestEverySpecRendersWithoutWarning(t *testing.T) {
	for i, name := range profiles.Names(profiles.Builtin) {
		c := choose(t, name)
		for j, platform := range slices.Sorted(maps.Keys(spec.Platforms)) {
			if name != profiles.Recommended && name != "flatcar-containerd" && (i+j)%5 != 0 {
				continue
			}
			if platform == spec.PlatformInstalled && c.Profile.Format.V == "ignition" { // gen init refuses this
				continue
			}
			c.Platform = platform
			c.Single = (i+j)%4 == 3
			c.Architecture = []string{"amd64", "arm64"}[(i+j/2)%2]
			if !c.HasPackages() {
				c.Architecture = "amd64"
			}
			var problems problem.List
			r, err := generate.From(generate.Source{Name: "cluster.yaml", Text: []byte(starter.RenderSpec(c))}, generate.ForTests(),
				&problems)
			if err != nil || problems.Failed() || problems.Count(problem.Warning) > 0 {
				t.Errorf("%s on %s: %v, %v", name, platform, err, problems.Sorted())
				continue
			}
			if got := r.Machines[0].Target; got.Platform.V != platform || got.Architecture.V != c.Architecture {
				t.Errorf("%s on %s is for %s on %s", c.Architecture, platform, got.Architecture.V, got.Platform.V)
			}
			// The rendezvous of tests is tiny. The real one is larger than the limit of every platform.
			hasRoom := spec.Platforms[platform].UserDataLimit == 0 || (platform == "proxmox" && c.Profile.Format.V == "cloud-init")
			if embeds := r.Cluster.Spec.Rendezvous.Delivery.V == "embed"; embeds != hasRoom {
				t.Errorf("%s on %s has delivery %s", name, platform, r.Cluster.Spec.Rendezvous.Delivery.V)
			}
		}
	}
}

func TestNICAndDelivery(t *testing.T) {
	for _, c := range []struct{ profile, platform, has, lacks string }{
		{"ubuntu2404-containerd", "proxmox", "\n    interface: ens18\n", "rendezvous:"},
		{"ubuntu2404-containerd", "vsphere", "\n    interface: ens192\n", "rendezvous:"},
		{"flatcar-containerd", "proxmox", "delivery: url", "delivery: media"},
		{"flatcar-containerd", "vsphere", "filesURL:", "delivery:"},
		{"centos7-docker", "proxmox", "\n    interface: eth0\n", "delivery: url"},
		{"el10-containerd", "proxmox", "\n    interface: ens18\n", "interface: eth0"},
		{"centos7-docker", "metal", `address: 192.0.2.13, mac: "00:00:5e:00:53:13"}`, "interface:"},
		{"flatcar-containerd", "ec2", "filesURL:", "network:"},
		{"ubuntu2404-containerd", "ec2", "# pools:", "virtualIP"},
	} {
		choices := choose(t, c.profile)
		choices.Platform = c.platform
		if text := starter.RenderSpec(choices); !strings.Contains(text, c.has) || strings.Contains(text, c.lacks) {
			t.Errorf("%s on %s:\n%s", c.profile, c.platform, text)
		}
	}
}

func TestNoUpgrade(t *testing.T) {
	for name, want := range map[string]bool{"ubuntu2404-containerd": false, "debian12-containerd": true, "debian13-containerd": true,
		"centos7-docker": true, "debian12-crio": false, "debian13-containerd2": false, "flatcar-containerd": false} {
		if why := starter.UpgradeBlocker(choose(t, name).Profile); (why != "") != want {
			t.Errorf("%s: %q", name, why)
		}
	}
}

// Each comment that shows a feature works when its comment sign is gone, alone and together with the others.
func TestCommentsWork(t *testing.T) {
	for _, c := range []struct {
		profile, platform string
		single            bool
	}{
		{profiles.Recommended, "", false}, {profiles.Recommended, "", true}, {profiles.Recommended, "ec2", false},
		{"rocky9-containerd", "proxmox", false}, {"flatcar-containerd", "metal", false}, {"fcos-containerd", "", false},
	} {
		choices := choose(t, c.profile)
		choices.Platform = c.platform
		choices.Single = c.single
		keys := []string{"hardening", "pools", "virtualIP"}
		if c.platform == "ec2" {
			keys = keys[:2]
		}
		for _, key := range append(keys, strings.Join(keys, "|")) {
			comment := regexp.MustCompile(`(?m)^ +# (` + key + `):.*\n( +#   .*\n)*`)
			text := comment.ReplaceAllStringFunc(starter.RenderSpec(choices), func(lines string) string {
				return commentSign.ReplaceAllString(lines, "$1")
			})
			if strings.Contains(key, "virtualIP") { // follow the comment, if there is one
				pinned := `    digests: {"` + choices.Profile.KeepalivedExtension("amd64").URL + `": ` + strings.Repeat("a", 64) + "}"
				text = regexp.MustCompile(`(?m)^.*gen pin prints.*`).ReplaceAllLiteralString(text, pinned)
			}
			var problems problem.List
			r, err := generate.From(generate.Source{Name: "cluster.yaml", Text: []byte(text)}, generate.ForTests(), &problems)
			if err != nil || problems.Failed() || problems.Count(problem.Warning) > 0 {
				t.Errorf("%v with %s: %v, %v", c, key, err, problems.Sorted())
				continue
			}
			s := r.Cluster.Spec
			for name, has := range map[string]bool{"hardening": r.Cluster.IsHardened(), "pools": len(s.Pools.Items) == 1,
				"virtualIP": s.Kubernetes.VirtualIP.Set} {
				if has != strings.Contains(key, name) {
					t.Errorf("%v with %s has %s: %v", c, key, name, has)
				}
			}
			if !s.Kubernetes.RenewCertificates.V {
				t.Errorf("%v does not renew its certificates", c)
			}
		}
	}
}

var commentSign = regexp.MustCompile(`(?m)^( +)# `)

func problemsOf(text string) (*generate.Result, []problem.Problem) {
	var problems problem.List
	r, _ := generate.From(generate.Source{Name: "cluster.yaml", Text: []byte(text)}, generate.ForTests(), &problems)
	return r, problems.Sorted()
}

// The advice for a missing or incomplete value is what gen init would have written.
func TestAdviceAgreesWithStarter(t *testing.T) {
	for _, c := range []struct{ profile, platform, line, replacement, advice string }{
		{"ubuntu2404-containerd", "proxmox", "interface: ens18", "", "(usually ens18)"},
		{"el9-containerd", "proxmox", "interface: eth0", "", "(usually eth0)"},
		{"debian13-containerd", "none", "interface: enp1s0", "", "the name that ip link shows"},
		{"debian13-containerd", "libvirt", "version: v1.37.3", "version: 1.37", "use v1.37.3"},
	} {
		choices := choose(t, c.profile)
		choices.Platform = c.platform
		_, problems := problemsOf(strings.Replace(starter.RenderSpec(choices), c.line, c.replacement, 1))
		if !slices.ContainsFunc(problems, func(p problem.Problem) bool { return strings.HasSuffix(p.Instead, c.advice) }) {
			t.Errorf("%s on %s without %q: %v", c.profile, c.platform, c.line, problems)
		}
	}
}

func TestClusterNameStaysAString(t *testing.T) {
	for _, name := range []string{"staging", "no", "null", "2027", "1e3", strings.Repeat("a", 40)} {
		choices := choose(t, profiles.Recommended)
		choices.Cluster = name
		r, problems := problemsOf(starter.RenderSpec(choices))
		if slices.ContainsFunc(problems, func(p problem.Problem) bool { return p.Severity != problem.Notice }) {
			t.Errorf("%s: %v", name, problems)
		} else if got := r.Cluster.Metadata.Name.V; got != name {
			t.Errorf("%s becomes %s", name, got)
		}
	}
}
