package generate

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/node"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
	"muster/internal/render"
	"muster/profiles"
	"muster/templates"
)

// rsaKey returns a public key for SSH whose modulus is random, so that it compresses no better than a real one.
func rsaKey(random *rand.ChaCha8, bits int) string {
	modulus := make([]byte, 1+bits/8)
	_, _ = random.Read(modulus[1:])
	modulus[1] |= 0x80
	modulus[bits/8] |= 1
	var wire []byte
	for _, part := range [][]byte{[]byte("ssh-rsa"), {1, 0, 1}, modulus} {
		wire = append(binary.BigEndian.AppendUint32(wire, uint32(len(part))), part...)
	}
	return "ssh-rsa " + base64.StdEncoding.EncodeToString(wire) + " firstname.lastname@laptop.example.com"
}

// largeCluster has two long keys, and a hundred nodes with scattered addresses and names like EC2's instance ids.
func largeCluster(profile string) string {
	source := rand.NewChaCha8([32]byte{})
	random := rand.New(source)
	text := fmt.Sprintf(`apiVersion: muster/v1
kind: Cluster
metadata: {name: production-eu-central}
spec:
  profile: %s
  platform: ec2
  rendezvous: {delivery: url, url: "https://example-cluster-files.s3.eu-central-1.amazonaws.com/muster/rendezvous-amd64"}
  kubernetes: {renewCertificates: true}
  users:
    - {name: admin, sudo: "ALL=(ALL) NOPASSWD:ALL", kubeconfig: true, sshAuthorizedKeys: [%s, %s]}
  nodes:
`, profile, rsaKey(source, 4096), rsaKey(source, 4096))
	for i, host := range random.Perm(250 * 250)[:100] {
		role := "worker"
		if i < 3 {
			role = "control-plane"
		}
		text += fmt.Sprintf("    - {name: %s-%08x, role: %s, address: 172.31.%d.%d}\n", role, random.Uint32(), role, host/250, 4+host%250)
	}
	return text
}

func errorsOf(all []problem.Problem) []problem.Problem {
	return slices.DeleteFunc(all, func(p problem.Problem) bool { return p.Severity != problem.Error })
}

func mustRun(t *testing.T, text string) (*Result, map[string][]byte) {
	t.Helper()
	result, problems := run(t, text)
	if problems = errorsOf(problems); len(problems) > 0 {
		t.Fatal(problems)
	}
	tree := map[string][]byte{}
	for _, f := range result.Tree {
		if _, twice := tree[f.Path]; twice {
			t.Errorf("%s is in the tree twice", f.Path)
		}
		tree[f.Path] = f.Bytes()
	}
	return result, tree
}

func bootConfig(tree map[string][]byte, m plan.Machine) []byte {
	return slices.Concat(tree[m.Folder()+"/"+render.UserData], tree[m.Folder()+"/"+render.IgnitionConfig])
}

func TestEveryProfileFitsEC2(t *testing.T) {
	names := profiles.Names(profiles.Builtin)
	if testing.Short() { // apt, yum and Ignition
		names = []string{"ubuntu2604-containerd", "el9-containerd", "flatcar-containerd"}
	}
	for _, profile := range names {
		t.Run(profile, func(t *testing.T) {
			result, tree := mustRun(t, largeCluster(profile))
			for i, m := range result.Machines {
				size := len(bootConfig(tree, m))
				if size == 0 || size > 16<<10 {
					t.Errorf("%s has %d bytes", m.Config.Name, size)
				}
				if i == 0 || i == 3 {
					t.Logf("%s: %d bytes, %d fetched files", m.Config.Name, size, len(m.FetchedFiles()))
				}
			}
		})
	}
}

// padded is the spec small with a file that takes room, on a platform.
func padded(profile, platform string, size int) string {
	return strings.NewReplacer("debian12-containerd", profile, "platform: ec2", "platform: "+platform,
		"  nodes:", "  kubernetes: {renewCertificates: true}\n  files: [{path: /opt/x, contents: "+noise(size)+"}]\n  nodes:").
		Replace(small)
}

// What a boot config has, and what it fetches from the served folder, is together the machine as it was planned.
func TestFetchedFilesCompleteTheMachine(t *testing.T) {
	for _, profile := range []string{"debian12-containerd", "flatcar-containerd"} {
		for platform, size := range map[string]int{"ec2": 3000, "hetzner": 16000, "openstack": 32000} {
			result, tree := mustRun(t, padded(profile, platform, size))
			m := result.Machines[0]
			var doc render.Document
			for _, name := range []string{render.UserData, render.MetaData, render.IgnitionConfig} {
				doc.Files = append(doc.Files, render.File{Name: name, Data: tree[m.Folder()+"/"+name]})
			}
			read, err := render.ReadBack(m.Profile.Format.V, doc)
			if err != nil {
				t.Fatal(err)
			}
			has, fetched := map[string]node.File{}, []string{}
			for _, f := range read.Files {
				has[f.Path] = f
			}
			for line := range strings.Lines(string(has[plan.FetchList].Contents)) {
				var digest string
				var f node.File
				if _, err := fmt.Sscanf(line, "%s %o %s", &digest, &f.Mode, &f.Path); err != nil {
					t.Fatal(err)
				}
				f.Contents = tree["rendezvous/"+digest]
				if _, carried := has[f.Path]; carried || fmt.Sprintf("%x", sha256.Sum256(f.Contents)) != digest {
					t.Errorf("%s on %s: %s is still in the boot config, or is not served under its digest", profile, platform, f.Path)
				}
				has[f.Path], fetched = f, append(fetched, path.Base(f.Path))
			}
			for _, u := range read.Units {
				for _, f := range u.Files() {
					has[f.Path] = f
				}
			}
			written := templates.UnitFilesIn(has[m.Profile.Paths.Scripts.V+"/write-units.sh"].Contents)
			for _, unit := range written {
				if _, carried := has[unit.Path]; carried {
					t.Errorf("%s on %s: %s is still in the boot config", profile, platform, unit.Path)
				}
				has[unit.Path] = node.File{Contents: []byte(unit.Contents)}
			}
			if len(written) < 6 { // the rendezvous, two for backups, and three for renewal
				t.Errorf("%s on %s: the script writes only %v", profile, platform, written)
			}
			for _, u := range m.Config.Units {
				for _, f := range u.Files() {
					if !bytes.Equal(has[f.Path].Contents, f.Contents) {
						t.Errorf("%s on %s: %s differs", profile, platform, f.Path)
					}
				}
			}
			for _, name := range []string{"muster.sh", "renew-certificates.sh", "flannel.yaml"} {
				if !slices.Contains(fetched, name) {
					t.Errorf("%s on %s: %s is not among the fetched files %v", profile, platform, name, fetched)
				}
			}
			for _, f := range result.Replan(result.Cluster, result.Input.Profiles, 0).Config.Files {
				if f.Path == plan.ConfFile {
					_, f.Contents, _ = bytes.Cut(f.Contents, []byte("\n")) // the comment
					f.Contents = append(f.Contents, "FILES_URL=https://files.example.com\n"...)
				}
				if got := has[f.Path]; !bytes.Equal(got.Contents, f.Contents) || got.Mode != f.Mode {
					t.Errorf("%s on %s: %s differs", profile, platform, f.Path)
				}
				if (f.Secret || f.Path == "/opt/x") && slices.Contains(fetched, path.Base(f.Path)) {
					t.Errorf("%s on %s: %s is served", profile, platform, f.Path)
				}
			}
		}
	}
}

// systemd ignores an ordering after a unit that does not exist yet, and the names of mounts are not for a public server.
func TestUnitsThatStayInTheBootConfig(t *testing.T) {
	for setting, unit := range map[string]string{
		`units: [{name: a.service, contents: "[Unit]\nAfter=muster-rendezvous.service\n[Service]\nExecStart=/bin/true\n"}]`: "rendezvous",
		"system: {mounts: [{path: /data, device: /dev/vdb, fsType: ext4}]}":                                                 "backup",
	} {
		result, _ := mustRun(t, strings.Replace(padded("debian12-containerd", "ec2", 3000), "  nodes:", "  "+setting+"\n  nodes:", 1))
		fetched := result.Machines[0].FetchedUnitFiles()
		isUnit := func(f node.File) bool { return path.Base(f.Path) == "muster-"+unit+".service" }
		if len(fetched) == 0 || slices.ContainsFunc(fetched, isUnit) {
			t.Errorf("%s: the fetched units are %v", setting, fetched)
		}
	}
}

// A boot config that fits is complete, and so is one that can be on a seed ISO.
func TestWhatFitsIsComplete(t *testing.T) {
	for platform, size := range map[string]int{"azure": 100, "none": 100_000, "proxmox": 1<<20 - 10_000} {
		result, tree := mustRun(t, padded("debian12-containerd", platform, size))
		for name := range tree {
			if layout.IsFetchedByDigest(name) || strings.Contains(name, "fetch") || len(result.Machines[0].FetchedFiles()) > 0 {
				t.Fatalf("%s: the machine fetches files: %s", platform, name)
			}
		}
	}
}

func TestFolderOfFetchedFiles(t *testing.T) {
	const worker = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: flatcar-containerd
  %s
  nodes:
    - {name: cp1, role: control-plane, address: 10.0.0.1}
    - {name: w1, role: worker, platform: ec2, files: [{path: /opt/x, contents: %s}]}
`
	const line = `filesURL: "https://files.example.com/muster"`
	const dryRun = "kubernetes: {dryRun: true}\n  " // no rendezvous runs
	byURL := func(url string) string { return `rendezvous: {delivery: url, url: "` + url + `"}` }
	for _, c := range []struct{ rendezvous, folder, write string }{
		{byURL("https://a.example.com/b/c/rendezvous"), "https://a.example.com/b/c", ""},
		{byURL("http://a.example.com:8080/rendezvous"), "http://a.example.com:8080", ""},
		{"rendezvous: {" + line + "}", "https://files.example.com/muster", ""},
		{`rendezvous: {delivery: url, url: "https://a.example.com/r", ` + line + "}", "https://files.example.com/muster", ""},
		{"", "", ""},
		{byURL("https://a.example.com/r?signature=a/b"), "", ""},
		{byURL("https://a.example.com"), "", ""},
		{byURL("https://a.example.com/r/"), "", ""},
		{dryRun, "", "rendezvous: {" + line + "}"},
		{dryRun + byURL("https://a.example.com/r?signature=a/b"), "", line + " below rendezvous"},
	} {
		text := fmt.Sprintf(worker, c.rendezvous, noise(4000))
		if c.write == "" && c.folder == "" {
			result, problems := run(t, text)
			if !strings.Contains(fmt.Sprint(problems), "update its rendezvous first") || !result.Machines[1].FetchesBundle() {
				t.Errorf("%s: the worker does not fetch from the rendezvous, or gen does not say so: %v", c.rendezvous, problems)
			}
			continue
		}
		if c.write == "" {
			if _, tree := mustRun(t, text); !bytes.HasSuffix(tree["nodes/w1/files"+plan.ConfFile], []byte("\nFILES_URL="+c.folder+"\n")) {
				t.Errorf("%s: the worker does not fetch from %s", c.rendezvous, c.folder)
			}
			continue
		}
		want := "let the machines fetch Muster's scripts: set " + c.write + ", and serve rendezvous/ of the output directory there"
		if _, problems := run(t, text); len(errorsOf(problems)) != 1 || problems[0].Instead != want {
			t.Errorf("%s: problems are %v", c.rendezvous, problems)
		}
	}
}
