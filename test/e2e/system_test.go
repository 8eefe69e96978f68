//go:build e2e

package e2e

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// system is the state of a profile's machines before their first boot.
type system struct {
	layers []string // the folders that their disk is made of, the uppermost first
	// of /var/lib, which lie beside the disk: an overlay cannot be the base of the overlays that containers are made of
	folders  []string
	kubectl  string // of the spec's version
	nginx    string // the image, as the tutorial's last step names it
	served   string // the folder of packages or programs that machines fetch from the web server, if they do
	ignition bool   // sets them up before their first start, and /usr is read-only; others have cloud-init
	whole    whole

	needsCgroupV1 bool // of the host, if the machines are containers
}

// whole is what a whole machine has in addition to a container.
type whole struct {
	disk   string // the folder of its disk, its kernel and its initrd
	kernel string // what the kernel is told in addition
	looks  []look // what the machine then shows
}

var systems = map[string]system{
	"debian12-containerd": {
		layers:  []string{build + "/layer", build + "/root"},
		folders: []string{"containerd", "kubelet", "etcd"},
		kubectl: build + "/bin/kubectl",
		nginx:   "nginx:1.28-alpine",
		whole: whole{disk: build + "/disk", looks: []look{
			{"stat -f -c %T /sys/fs/cgroup", `^cgroup2fs\n$`},
			{"cat /proc/$(pgrep -o kube-apiserver)/cgroup",
				`^0::/kubepods\.slice/kubepods-burstable\.slice/\S+\.slice/cri-containerd-[0-9a-f]{64}\.scope\n$`},
			{"systemctl is-active containerd", `^active\n$`},
		}},
	},
	"centos7-docker": {
		layers:  []string{build + "/centos7/container", build + "/centos7/layer", build + "/centos7/root"},
		folders: []string{"docker", "containerd", "kubelet", "etcd"},
		kubectl: build + "/centos7/kubernetes/kubectl",
		nginx:   "nginx:1.14-alpine",
		served:  build + "/centos7/repositories",
		// Kubernetes 1.17 is older than cgroup v2 in the kubelet.
		needsCgroupV1: true,
		// CentOS 7 knows control groups of version 1 only, and its kernel has no AppArmor, for which Docker needs a program.
		whole: whole{disk: build + "/centos7/disk", kernel: " systemd.unified_cgroup_hierarchy=0 apparmor=0", looks: []look{
			{"stat -f -c %T /sys/fs/cgroup", `^tmpfs\n$`},
			{"grep memory: /proc/$(pgrep -o kube-apiserver)/cgroup",
				`:/kubepods\.slice/kubepods-burstable\.slice/\S+\.slice/docker-[0-9a-f]{64}\.scope\n$`},
			{"systemctl is-active docker", `^active\n$`},
			{"rpm -q kubelet", `^kubelet-1\.17\.5-0\.x86_64\n$`},
		}},
	},
	flatcarProfile:        inFlatcarsShape(build+"/flatcar/root", whole{disk: build + "/flatcar/disk"}),
	"debian13-containerd": withContainerd1,
	containerd2Profile:    withContainerd2,
	firewalldProfile:      withFirewalld,
	keepalivedProfile:     withKeepalived,
	networkManagerProfile: withNetworkManager,
	coreOSProfile:         likeCoreOS,

	"debian13-containerd2":  withContainerd2,
	"ubuntu2404-containerd": inUbuntusShape("24.04"),
	"ubuntu2604-containerd": inUbuntusShape("26.04"),
}

// checkHost refuses a host on which containers of this system cannot become a cluster.
func (s system) checkHost() error {
	if cgroupV2 && s.needsCgroupV1 {
		return errors.New("this host has cgroup v2, and the kubelet of these containers knows only v1. Run the case on a host with " +
			"cgroup v1, or run the machine under QEMU: make e2e CASES=CentOS7VM")
	}
	return nil
}

// debianWith returns Debian 12 with containerd, from a root that has other packages too.
func debianWith(root string) system {
	return system{
		layers:  []string{build + "/layer", root},
		folders: []string{"containerd", "kubelet", "etcd"},
		kubectl: build + "/bin/kubectl",
		nginx:   "nginx:1.28-alpine",
	}
}

// inFlatcarsShape returns the system of a root that flatcar/root.sh has made. Its machines fetch Kubernetes themselves.
func inFlatcarsShape(root string, w whole) system {
	s := debianWith(root)
	s.layers = []string{root}
	s.served = build + "/flatcar/programs"
	s.ignition = true
	s.whole = w
	return s
}

var profile = regexp.MustCompile(`(?m)^  profile: (\S+)`)

// systemOf returns the system for a spec.
func systemOf(t testing.TB, spec string) system {
	t.Helper()
	match := profile.FindStringSubmatch(spec)
	if match == nil {
		t.Fatal("the spec names no profile")
	}
	return systemFor(t, match[1])
}

func systemFor(t testing.TB, profile string) system {
	t.Helper()
	s, ok := systems[profile]
	if !ok {
		t.Fatalf("there are no machines for profile %s", profile)
	}
	return s
}

var (
	preload = regexp.MustCompile(`(\{path: (/opt/images/\S+), sha256: )"0{64}"`)
	gpgKey  = regexp.MustCompile(`(url: "http://` + regexp.QuoteMeta(webAddress) + `/(\S+)/KEY", fingerprint: )"0{40}"`)
)

// complete adds to a spec what is known only after the build: digests of archives, and fingerprints of the keys that
// sign packages.
func (s system) complete(t testing.TB, spec string) string {
	t.Helper()
	spec = preload.ReplaceAllStringFunc(spec, func(entry string) string {
		match := preload.FindStringSubmatch(entry)
		return match[1] + `"` + digest(t, s.find(t, match[2])) + `"`
	})
	return gpgKey.ReplaceAllStringFunc(spec, func(entry string) string {
		match := gpgKey.FindStringSubmatch(entry)
		fingerprint, err := os.ReadFile(filepath.Join(s.served, match[2], "FINGERPRINT"))
		must(t, err)
		return match[1] + `"` + string(fingerprint[:40]) + `"`
	})
}

// find returns the path of a file on the blank disk.
func (s system) find(t testing.TB, name string) string {
	t.Helper()
	for _, layer := range s.layers {
		path := filepath.Join(layer, name)
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	t.Fatalf("the machines have no %s: %v", name, s.layers)
	return ""
}

func digest(t testing.TB, path string) string {
	t.Helper()
	file, err := os.Open(path)
	must(t, err)
	defer file.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, file)
	must(t, err)
	return hex.EncodeToString(sum.Sum(nil))
}
