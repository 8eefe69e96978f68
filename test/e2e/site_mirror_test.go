//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"time"
)

const day = 24 * time.Hour

// debianHost serves a debianArchive.
const debianHost = "debian.example.com"

// debianArchive imitates a mirror of Debian 12, and the list of packages that Debian publishes for its cloud image.
type debianArchive struct {
	main, updates, security *updateSource
	// image is a layer with the apt sources and keys of a stock image.
	image string
	// installed are the packages of plainRoot.
	installed []string
}

// stockSources is the file in which Debian's cloud image has its apt sources.
const stockSources = "/etc/apt/sources.list.d/debian.sources"

// newDebianArchive publishes the real packages of a folder that machines/common/mirror.sh has made. The profile's other
// packages are in plainRoot, so the archive has empty ones with a lower version.
func (c *cluster) newDebianArchive(packages string) *debianArchive {
	c.t.Helper()
	d := &debianArchive{image: filepath.Join(c.dir, "stock-image")}
	write := func(file, text string) {
		must(c.t, os.MkdirAll(filepath.Dir(d.image+file), 0o755))
		must(c.t, os.WriteFile(d.image+file, []byte(text), 0o644))
	}
	newSuite := func(name string) *updateSource {
		s := c.newPackageSource("Codename: "+name+"\nComponents: main\nArchitectures: amd64\n", "main/binary-amd64/Packages")
		s.release()
		write("/etc/apt/trusted.gpg.d/"+name+".asc", read(c.t, s.folder+"/Release.key"))
		return s
	}
	d.main = newSuite("bookworm")
	d.updates = newSuite("bookworm-updates")
	d.security = newSuite("bookworm-security")
	d.security.validity = 7 * day
	const stanza = "Types: deb\nURIs: https://" + debianHost + "/%s\nSuites: %s\nComponents: main\n\n"
	write(stockSources, fmt.Sprintf(stanza+stanza, "debian", "bookworm bookworm-updates", "debian-security", "bookworm-security"))
	write("/etc/apt/sources.list", "")

	files, err := filepath.Glob(packages + "/*.deb")
	must(c.t, err)
	for _, file := range files {
		name := c.output("dpkg-deb", "--show", "--showformat=${Package}_${source:Upstream-Version}_${Architecture}.deb", file)
		must(c.t, os.Symlink(absolute(file), filepath.Join(d.main.folder, name)))
		d.main.addToIndex(c.output("dpkg-deb", "--field", file), name)
	}
	profile := parse(c.t, read(c.t, "../../profiles/debian12-containerd.yaml"))
	for _, name := range append(profile["packages"].(map[string]any)["base"].([]any), "sudo") {
		d.main.publish(name.(string), "0", "", nil)
	}
	d.installed = strings.Fields(c.output("dpkg-query", "--admindir", plainRoot+"/var/lib/dpkg", "--show", "--showformat=${Package} "))
	return d
}

func (c *cluster) output(program string, args ...string) string {
	c.t.Helper()
	out, err := exec.Command(program, args...).Output()
	must(c.t, err)
	return string(out)
}

// addTo makes a site answer for Debian's hosts.
func (d *debianArchive) addTo(site *http.ServeMux) {
	site.Handle(debianHost+"/debian/", d.main)
	site.Handle(debianHost+"/debian/dists/bookworm-updates/", d.updates)
	site.Handle(debianHost+"/debian-security/", d.security)
	site.HandleFunc("cloud.debian.org/", d.serveImagePackages)
}

func (d *debianArchive) serveImagePackages(w http.ResponseWriter, r *http.Request) {
	if path.Ext(r.URL.Path) != ".json" {
		http.NotFound(w, r)
		return
	}
	type object = map[string]any
	var packages []object
	for _, name := range d.installed {
		packages = append(packages, object{"name": name})
	}
	_ = json.NewEncoder(w).Encode(object{"items": []object{{"data": object{"packages": packages}}}}) // gen reports a broken answer
}

// fillMirror runs gen mirror next to the spec. It reaches the site through serveSiteProxy, and trusts the CA in the layer
// trust. The spec is in a directory that git ignores, so its URLs are private.
func (c *cluster) fillMirror(trust string, flags ...string) string {
	c.t.Helper()
	gen := exec.Command(absolute(build+"/gen"), "mirror", "-upstream", "debian=https://"+debianHost+"/debian",
		"-publish", "https://pkgs.k8s.io", "-publish", "https://mirror.example.com")
	gen.Args = append(gen.Args, flags...)
	gen.Dir = c.dir
	gen.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + absolute(c.dir), "HTTPS_PROXY=http://" + proxyAddress,
		"SSL_CERT_FILE=" + absolute(trust+"/usr/local/share/ca-certificates/test.crt")}
	return c.startCommand(gen, c.t.Output()).end(0)
}

// serveSiteMirror runs gen mirror -serve with the directory of fillMirror, until it is killed or the test ends.
func (c *cluster) serveSiteMirror(flags ...string) *command {
	c.t.Helper()
	gen := exec.Command(absolute(build+"/gen"), append([]string{"mirror", "-serve", "-dir", absolute(c.dir + "/mirror")}, flags...)...)
	gen.Dir = "/"
	gen.Env = []string{}
	server := c.startCommand(gen, c.t.Output())
	server.waitFor("serving at")
	return server
}
