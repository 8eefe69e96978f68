//go:build consumers

package templates

import (
	"compress/gzip"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// contents are commands that print the file /one of the image a and the file /two of the image b.
var contents = map[string]string{
	"containerd": `mkdir -p /mnt/a /mnt/b && for i in a b; do ctr -n k8s.io images mount example.org/$i:1 /mnt/$i >/dev/null || ` +
		`exit; done && cat /mnt/a/one /mnt/b/two && umount /mnt/*`,
	"docker": `for i in a/one b/two; do docker cp "$(docker create "example.org/${i%/*}:1" /none)":"/${i#*/}" - | tar -xO ` +
		`|| exit; done; docker rm $(docker ps -aq) >/dev/null`,
}

const dockerConf = "RUNTIME=docker RUNTIME_CONFIG=/etc/docker/daemon.json RUNTIME_SERVICE=docker.service " +
	"CRI_SOCKET=/var/run/dockershim.sock\n"

func TestImages(t *testing.T) {
	t.Parallel()
	a, b := imageArchive(t, "example.org/a:1", layer{{"one", "1"}}), imageArchive(t, "example.org/b:1", layer{{"two", "2"}})
	var compressed strings.Builder // as docker save | gzip writes it
	writer := gzip.NewWriter(&compressed)
	if _, err := io.WriteString(writer, b); err != nil {
		t.Fatal(err)
	}
	if err := writer.Close(); err != nil {
		t.Fatal(err)
	}
	b = compressed.String()
	for _, c := range []struct {
		name, conf, text string
		steps            []string
		service
	}{
		{"docker", dockerConf, dockerConfig, []string{"docker-layers", "images"}, docker},
		{"containerd", "", "version = 2\n", []string{"runtime-containerd", "images"}, containerd},
	} {
		t.Run(c.name, func(t *testing.T) {
			exercise{
				phase: "prepare", steps: c.steps,
				conf: c.conf + "IMAGE_PATHS=(/media/a.tar '') IMAGE_URLS=('' http://127.0.0.1/b.tar) IMAGE_SHA256=(" +
					digest(a) + " " + digest(b) + ")\n",
				setup: func(m *machine) {
					m.serve(c.service)
					m.link(c.unit)
					m.write(c.config, c.text, 0o644)
					m.write("media/a.tar", a, 0o644)
					m.outside("www/b.tar", b)
				},
				check: func(t *testing.T, m *machine) {
					if out, err := m.run(nil, "/bin/bash", "-c", contents[c.name]); err != nil || out != "12" {
						t.Errorf("an image is missing or not whole: %v\n%s", err, out)
					}
				},
				differs: []string{"/mnt"}, restless: runtimeData, slow: true,
			}.run(t)
		})
	}
}

// exportAsOCI writes /media/oci.tar with two images, and forgets them. The name of b is the one that a pull by tag and
// digest leaves. /media/digest is the digest of their manifest.
const exportAsOCI = `set -e
images() { ctr -n other images "$@"; }
images import /media/a.tar
images ls | awk 'NR == 2 { print $3 }' >/media/digest
images tag example.org:5000/a:1 "example.org/b:2@$(</media/digest)"
images export /media/oci.tar example.org:5000/a:1 "example.org/b:2@$(</media/digest)"
images rm --sync $(images ls -q)
echo "IMAGE_PATHS=(/media/oci.tar) IMAGE_URLS=('') IMAGE_SHA256=($(sha256sum </media/oci.tar | cut -c-64))" >>/etc/muster/node.conf`

// askForImages prints which names the CRI knows. It learns of new names a moment after ctr has returned.
const askForImages = `source /media/cri.sh
RUN=/tmp CRI_SOCKET=/run/containerd/containerd.sock own=$(</media/digest) other=sha256:$(sha256sum <<<other | cut -c-64)
for _ in $(seq 100); do cri ImageStatus "example.org/b@$own" && break; sleep 0.1; done
for name in example.org:5000/a{:1,":1@$own","@$own",":1@$other"} "example.org/b:2@$own"; do
  if cri ImageStatus "$name"; then echo -n "found "; else echo -n "missing "; fi
done`

// The kubelet finds a preloaded image by the digest of its manifest, and by no other.
func TestImagesAreFoundByDigest(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/runtime-containerd", "prepare/images"}, "IMAGE_SHA256=()\n")
	m.serve(containerd)
	m.write(containerd.config, "version = 2\n", 0o644)
	m.write("media/a.tar", imageArchive(t, "example.org:5000/a:1", layer{{"one", "1"}}), 0o644)
	m.write("media/cri.sh", string(embedded("scripts/cri.sh")), 0o644)
	script := "/bin/bash $0 prepare >&2 && (" + exportAsOCI + ") >&2 && /bin/bash $0 prepare >&2 || exit\n" + askForImages
	out, err := m.run(nil, "/bin/bash", "-c", script, runner)
	if err != nil || !strings.HasSuffix(out, "found found found missing found ") {
		t.Errorf("%v\n%s", err, out)
	}
}

// cutWhileDockerLoads cuts the power while Docker unpacks the last layer of the second image.
const cutWhileDockerLoads = `
/bin/bash $1 prepare &
until [[ $(find /var/lib/docker/$2 -name large) ]]; do :; done
kill -KILL $(</run/docker.service.pid)
timeout 5 docker version && exit 1
keep_cut "the end of docker load"`

// layerFolders counts the layers of the storage driver $1.
const layerFolders = `find /var/lib/docker/$1 -maxdepth 2 -regextype posix-extended -regex '.*/[0-9a-f]{64}' | wc -l`

// After a power cut, files that Docker has unpacked may be empty, and Docker does not notice that. So the step
// restores older records, and the images are loaded again.
func TestDockerLoadsAgainAfterPowerCut(t *testing.T) {
	t.Parallel()
	a := imageArchive(t, "example.org/a:1", layer{{"one", "1"}})
	b := imageArchive(t, "example.org/b:1", layer{{"two", "2"}}, layer{{"large", strings.Repeat("0123456789abcdef", 8<<20)}})
	for _, driver := range []string{"overlay2", "vfs"} {
		t.Run(driver, func(t *testing.T) {
			start := func() *machine {
				m := newMachine(t, []string{"prepare/runtime-docker", "prepare/docker-layers", "prepare/images"},
					dockerConf+"IMAGE_PATHS=(/media/a.tar /media/b.tar) IMAGE_URLS=('' '') IMAGE_SHA256=("+digest(a)+" "+digest(b)+")\n")
				m.serve(docker)
				m.write(docker.config, strings.ReplaceAll(dockerConfig, "overlay2", driver), 0o644)
				m.write("media/a.tar", a, 0o644)
				m.write("media/b.tar", b, 0o644)
				return m
			}
			var left cut
			for tries := 1; ; tries++ {
				m := start()
				m.ownDisk()
				if out, err := m.runAndCut(cutWhileDockerLoads, runner, driver); err != nil {
					t.Fatalf("%v\n%s", err, out)
				}
				left = m.cuts(false)[0]
				layers := filepath.Join(left.folder, "upper/var/lib/docker", driver)
				out, err := exec.Command("find", layers, "-name", "two", "-empty").CombinedOutput()
				if err == nil && len(out) > 0 {
					break
				}
				if tries == 3 { // a busy kernel may write the files by itself
					t.Fatalf("the cut emptied no file, so this test would prove nothing (%v)\n%s", err, out)
				}
			}
			m := start()
			m.goOnAfter(left)
			m.write("media/a.tar", "no longer needed", 0o644)
			m.mustRun("prepare")
			if out, err := m.run(nil, "/bin/bash", "-c", contents["docker"]); err != nil || out != "12" {
				t.Errorf("the images are not whole: %v\n%s", err, out)
			}
			if out, err := m.run(nil, "/bin/bash", "-c", layerFolders, "layers", driver); err != nil || out != "3\n" {
				t.Errorf("there are other layers than the three of the images: %v\n%s", err, out)
			}
		})
	}
}
