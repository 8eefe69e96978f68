package generate

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"muster/internal/base/problem"
	"muster/profiles"
)

const staticNetwork = "{prefixLength: 24, nameservers: [192.0.2.53]}"

// metal is a cluster that boots over the network; %s is where it is served.
const metal = `apiVersion: muster/v1
kind: Cluster
metadata: {name: metal}
spec:
  profile: debian12-containerd
  kubernetes: {version: v1.34.11}
  cni: {flannel: {}}
  pxe: {baseURL: "%s"}
  nodes:
    - {name: cp1, role: control-plane, address: 192.0.2.11, mac: "52:54:00:12:34:56", disk: /dev/vda, network: ` + staticNetwork + `}
    - {name: live1, role: worker, mac: "52:54:00:12:34:57"}
    - {name: flat1, role: worker, mac: "52:54:00:12:34:58", disk: /dev/sda, profile: flatcar-containerd}
    - {name: elsewhere, role: worker}
  pools:
    - {name: burst, role: worker, maxNodes: 10, profile: flatcar-containerd}
    - {name: live, role: worker, maxNodes: 10}
  users:
    - {name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com]}
`

// generated runs gen's stages on a spec and returns the tree by path, and the problems.
func generated(t *testing.T, text string, ownProfiles map[string]string) (map[string][]byte, []problem.Problem) {
	t.Helper()
	dir := t.TempDir()
	for name, contents := range ownProfiles {
		write(t, filepath.Join(dir, name), []byte(contents))
	}
	spec := filepath.Join(dir, "cluster.yaml")
	write(t, spec, []byte(text))
	var problems problem.List
	result, err := FromFile(spec, ForTests(), &problems)
	if err != nil {
		t.Fatal(err)
	}
	tree := map[string][]byte{}
	for _, f := range result.Tree {
		tree[f.Path] = f.Bytes()
	}
	return tree, problems.Sorted()
}

func write(t *testing.T, name string, data []byte) {
	t.Helper()
	if err := os.WriteFile(name, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestNetBootTree says what is served and what is not.
func TestNetBootTree(t *testing.T) {
	tree, problems := generated(t, fmt.Sprintf(metal, "http://192.0.2.1:8080"), nil)
	var got []string
	for name := range tree {
		if rest, ok := strings.CutPrefix(name, "pxe/"); ok {
			got = append(got, rest)
		}
	}
	slices.Sort(got)
	want := []string{
		"README.txt", "boot.ipxe", "mac/52-54-00-12-34-57.ipxe", "mac/52-54-00-12-34-58.ipxe",
		"matchbox/groups/flat1.json", "matchbox/ignition/flat1.ign", "matchbox/profiles/flat1.json",
		"nodes/flat1/config.ign", "nodes/live1/meta-data", "nodes/live1/user-data", "nodes/live1/vendor-data",
		"pool-burst.ipxe", "pool-live.ipxe", "pools/burst/config.ign", "pools/live/meta-data", "pools/live/user-data",
		"pools/live/vendor-data",
	}
	if !slices.Equal(got, want) {
		t.Errorf("served are %q, want %q", got, want)
	}
	for _, name := range []string{"user-data", "meta-data"} {
		if !bytes.Equal(tree["pxe/nodes/live1/"+name], tree["nodes/live1/"+name]) {
			t.Errorf("live1 is served another %s than its own", name)
		}
	}
	var said []string
	for _, p := range problems {
		said = append(said, fmt.Sprintf("%d %s: %s", p.Line, p.Severity, p.Message[:strings.IndexAny(p.Message, ",:")]))
	}
	wantSaid := []string{"8 warning: the static files cannot install cp1", "10 notice: 192.0.2.11 is an address for examples",
		"11 warning: a reboot makes live1 forget the cluster", "13 notice: nothing is served to elsewhere",
		"15 warning: a reboot makes burst and live forget the cluster"}
	if !slices.Equal(said, wantSaid) {
		t.Errorf("the problems are %q, want %q", said, wantSaid)
	}
}

// Every profile that gen serve can install gets the configuration for a site's servers, and no problem about pxe.
func TestSiteFilesForEveryProfile(t *testing.T) {
	for _, name := range profiles.AllNames() {
		t.Run(name, func(t *testing.T) {
			tree, problems := generated(t, `apiVersion: muster/v1
kind: Cluster
metadata: {name: metal}
spec:
  profile: `+name+`
  pxe: {serveURL: "http://192.0.2.1:7480"}
  nodes: [{name: cp1, role: control-plane, address: 192.0.2.11, mac: "52:54:00:12:34:56"}]
`, nil)
			for _, p := range problems {
				if p.Severity == problem.Error || p.Line == 6 {
					t.Error(p)
				}
			}
			if !bytes.Contains(tree["pxe/site/dnsmasq.conf"], []byte("\ndhcp-mac=set:muster,52:54:00:12:34:56\n")) {
				t.Errorf("dnsmasq does not send the node to gen serve:\n%s", tree["pxe/site/dnsmasq.conf"])
			}
		})
	}
}

// The upgrade step for a cloud-init node with a disk ends the warning, and moves only that node to gen serve.
func TestServeURLNextToStaticFiles(t *testing.T) {
	text := fmt.Sprintf(metal, "http://192.0.2.1:8080")
	before, problems := generated(t, text, nil)
	setting := regexp.MustCompile(`^add (serveURL: \S+) to pxe`).FindStringSubmatch(problems[0].Instead)
	if setting == nil {
		t.Fatalf("the first problem is %v", problems[0])
	}
	after, problems := generated(t, strings.Replace(text, `  pxe: {`, "  pxe: {"+setting[1]+", ", 1), nil)
	if problems[0].Line == 8 {
		t.Error(problems[0])
	}
	sent := regexp.MustCompile(`set:muster,\S+`).FindAllString(string(after["pxe/site/dnsmasq.conf"]), -1)
	if !slices.Equal(sent, []string{"set:muster,52:54:00:12:34:56"}) {
		t.Errorf("dnsmasq sends %q to gen serve", sent)
	}
	for name, data := range before {
		if !bytes.Equal(data, after[name]) {
			t.Errorf("%s has changed", name)
		}
	}
}

// TestNetBootOfBothArchitectures: one file name cannot have the builds of both. The profiles that docs/boot/bare-metal.md makes
// have names of their own.
func TestNetBootOfBothArchitectures(t *testing.T) {
	page, err := os.ReadFile("../../docs/boot/bare-metal.md")
	if err != nil {
		t.Fatal(err)
	}
	commands := regexp.MustCompile(`(?m)^gen profiles (\S+) \| (sed .*) >(\S+-arm64\.yaml)$`).FindAllStringSubmatch(string(page), -1)
	if len(commands) != 2 {
		t.Fatalf("docs/boot/bare-metal.md has %d commands that make a profile for arm64, not 2", len(commands))
	}
	spec := strings.NewReplacer(`34:57"`, `34:57", architecture: arm64`, `34:58"`,
		`34:58", architecture: arm64`).Replace(fmt.Sprintf(metal, "http://192.0.2.1:8080"))
	_, problems := generated(t, spec, nil)
	var warned []string
	for _, p := range problems {
		if strings.HasPrefix(p.Message, "assets/") {
			warned = append(warned, fmt.Sprintf("%d %s: %s", p.Line, p.Severity, p.Message))
		}
	}
	want := []string{
		"11 warning: assets/debian12/vmlinuz would have to be a build for amd64 and, for live1, one for arm64",
		"12 warning: assets/flatcar/flatcar_production_pxe.vmlinuz would have to be a build for amd64 and, for flat1, one for arm64",
	}
	if !slices.Equal(warned, want) {
		t.Errorf("warned is of %q, want %q", warned, want)
	}

	own := map[string]string{}
	for _, c := range commands {
		profile, err := os.ReadFile("../../profiles/" + c[1] + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		own[c[3]] = program(t, profile, "sh", "-c", c[2])
		for _, place := range regexp.MustCompile(`\{assets\}/[^/ ]*`).FindAllString(own[c[3]], -1) {
			if !strings.HasSuffix(place, "-arm64") {
				t.Errorf("%s still fetches from %s", c[3], place)
			}
		}
	}
	spec = strings.NewReplacer("name: live1", "name: live1, profile: ./debian12-arm64.yaml",
		"profile: flatcar-containerd}\n    - {name: elsewhere", "profile: ./flatcar-arm64.yaml}\n    - {name: elsewhere").Replace(spec)
	_, problems = generated(t, spec, own)
	told := false
	for _, p := range problems {
		if p.Severity == problem.Error || strings.HasPrefix(p.Message, "assets/") {
			t.Error(p)
		}
		told = told || (p.Severity == problem.Notice && strings.HasPrefix(p.Message,
			"the architecture of live1 and flat1 is arm64: serve builds for it"))
	}
	if !told {
		t.Errorf("nobody is told that the README's sources are not those of arm64: %v", problems)
	}
}

// TestNetBootOfManyMachines: what all machines lack is reported once.
func TestNetBootOfManyMachines(t *testing.T) {
	for network, want := range map[string]string{
		"":                            "a reboot makes live1, w0, w1, w2, w3 and 5 more forget the cluster",
		", network: " + staticNetwork: "a static network does not work for w0, w1, w2, w3, w4 and 4 more",
	} {
		nodes := ""
		for i := range 9 {
			nodes += fmt.Sprintf("\n    - {name: w%d, role: worker, address: 192.0.2.%d, mac: \"52:54:00:00:00:0%d\"%s}", i,
				20+i, i, network)
		}
		_, problems := generated(t, strings.Replace(fmt.Sprintf(metal, "http://192.0.2.1:8080"), "\n  pools:", nodes+"\n  pools:", 1), nil)
		problems = slices.DeleteFunc(problems, func(p problem.Problem) bool { return !strings.Contains(p.Message, " w0") })
		if len(problems) != 1 || !strings.HasPrefix(problems[0].Message, want) {
			t.Errorf("the problems of w0 are %v, want one that begins with %q", problems, want)
		}
	}
}

// TestNetBootRefusals: a machine that cannot boot as the spec says is refused at the line that says it.
func TestNetBootRefusals(t *testing.T) {
	spec := fmt.Sprintf(metal, "http://192.0.2.1:8080")
	flatcar, err := os.ReadFile("../../profiles/flatcar-containerd.yaml")
	if err != nil {
		t.Fatal(err)
	}
	with := func(block string) map[string]string {
		own := strings.Replace(string(flatcar), "name: flatcar-containerd", "name: own", 1)
		return map[string]string{"own.yaml": own[:strings.Index(own, "\npxe:")+1] + block}
	}
	own := strings.Replace(spec, "profile: debian12-containerd", "profile: ./own.yaml", 1)
	kernel := "kernel: k\n    source: somewhere\n    units: [{name: a.service, contents: \"[Service]\\nExecStart=/bin/true\\n\"}]\n"
	for _, c := range []struct {
		name, spec string
		profiles   map[string]string
		line       int
		want       string
	}{
		{"base URL", strings.Replace(spec, "192.0.2.1:8080", "192.0.2.1:8080/a;b", 1), nil, 8, "the base URL is used in iPXE scripts"},
		{"percent", strings.Replace(spec, "192.0.2.1:8080", "192.0.2.1:8080/%41", 1), nil, 8, "the base URL is used in iPXE scripts"},
		{"static network in memory", strings.Replace(spec, `"52:54:00:12:34:57"}`,
			`"52:54:00:12:34:57", address: 192.0.2.12, network: `+staticNetwork+`}`, 1), nil, 11,
			"a static network does not work for live1"},
		{"no way at all", own, with(""), 5, "profile ./own.yaml does not support booting cp1, live1 and live over the network"},
		{"no installer", own, with("pxe:\n  boot:\n    " + kernel), 10, "profile ./own.yaml installs nothing over the network"},
		{"only an installer", own, with("pxe:\n  install:\n    " + kernel), 11,
			"profile ./own.yaml only installs over the network, and there is no disk for live1 and live"},
		{"unknown word", own, with("pxe:\n  boot:\n    " + kernel + "    args: [\"a={documnts}\"]\n  install:\n    " + kernel),
			5, "{documnts} means nothing for live1"},
		{"pool's name", strings.Replace(spec, "name: burst", "name: "+strings.Repeat("b", 46), 1), nil, 15, "are too long for a host name"},
		{"disk in memory", own, with("pxe:\n  boot:\n    " + kernel + "    args: [\"root={disk}\"]\n  install:\n    " + kernel),
			5, "{disk} means nothing for live1"},
		{"mode", own, with("pxe:\n  boot:\n    " + kernel + "  install:\n    " + kernel +
			"    files: [{path: /a, mode: \"9\", contents: a}]\n"), 5, `"9" is not a mode`},
		{"no unit", own, with("pxe:\n  boot:\n    " + kernel + "  install:\n    kernel: k\n    source: somewhere\n"), 5,
			"pxe.install.units is empty"},
		{"unit", own, with("pxe:\n  boot:\n    " + kernel + "  install:\n    kernel: k\n    source: somewhere\n    units: " +
			"[{name: a, contents: b}]\n"), 5, "pxe.install: "},
		{"two parameters", own, with("pxe:\n  boot:\n    " + kernel + "  install:\n    " + kernel + "    args: [\"a b\"]\n"), 10,
			`the kernel argument "a b" has spaces`},
		{"iPXE's settings", own, with("pxe:\n  boot:\n    " + kernel + "  install:\n    " + kernel +
			"    args: [\"a=${net0/mac}\"]\n"), 10, "has spaces, quotes or characters"},
		{"path", own, with("pxe:\n  boot:\n    " + kernel + "  install:\n    " + strings.Replace(kernel, "k\n", "../k\n", 1)),
			10, `"../k" cannot be the path of a kernel`},
		{"two initrds", own, with("pxe:\n  boot:\n    " + kernel + "  install:\n    " + kernel + "    initrds: [a/i, b/i]\n"),
			10, "two initrds are called i"},
		{"long line", own, with("pxe:\n  boot:\n    " + kernel + "  install:\n    " + kernel + "    args: [" +
			strings.Repeat("a", 2048) + "]\n"), 10, "the kernel's command line has 2048 bytes"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, problems := generated(t, c.spec, c.profiles)
			for _, p := range problems {
				if p.Severity == problem.Error && p.Line == c.line && strings.Contains(p.Message, c.want) {
					return
				}
			}
			t.Errorf("no error at line %d says %q; the problems are %v", c.line, c.want, problems)
		})
	}
}

// program runs a program to its end and returns what it printed; a missing one fails the test.
func program(t *testing.T, stdin []byte, argv ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Stdin = bytes.NewReader(stdin)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v (make test-deps and make tools install what is missing)\n%s%s", argv[0], err, out, stderr.String())
	}
	return string(out)
}
