//go:build e2e

package e2e

import (
	"cmp"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// The commands of the page on baked images run as they are written: Packer fetches a cloud image of Debian 13, boots it under QEMU,
// and runs the script of gen image. The result has Kubernetes and the container images, and nothing of the machine that was booted.
func TestCloud_Packer(t *testing.T) {
	u, site := imageBuilder(t)
	run(t, "cp", "../../examples/packer/qemu.pkr.hcl", u.dir)
	run(t, "ln", "-s", absolute(cloud+"/packer/packer"), u.file("bin"))
	u.env = append(u.env, "SSL_CERT_FILE="+site.authority, "PACKER_PLUGIN_PATH="+absolute(cloud+"/packer/plugins"),
		"CHECKPOINT_DISABLE=1", "PACKER_NO_COLOR=1", "PKR_VAR_accelerator=tcg")
	u.run("set -e\n" + pageBlock(t, "boot/images.md", "Packer", ""))
	u.hasBaked("baked/" + cloudProfile + "-amd64.qcow2")
}

// The same with the page's commands for virt-customize, which is that of Debian 13.
func TestCloud_VirtCustomize(t *testing.T) {
	u, site := imageBuilder(t)
	run(t, "install", "-m", "644", site.image, u.file("node.qcow2"))
	commands := pageBlock(t, "boot/images.md", "virt-customize or a chroot", "")
	must(t, os.WriteFile(u.file("commands"), []byte(commands), 0o644))
	u.env = append(u.env, "LAYERS="+absolute(cloud+"/guestfs")+":"+absolute(cloud+"/root"))
	u.run(`mkdir upper work root && unshare --mount bash -ec '
mount -t overlay overlay -o "lowerdir=$LAYERS,upperdir=upper,workdir=work" root
mount -t proc proc root/proc
mount -t tmpfs tmpfs root/dev
cp -a /dev/{null,zero,random,urandom} root/dev
mount --bind . root/mnt
cp --remove-destination /etc/resolv.conf root/etc
env -i PATH=/usr/sbin:/usr/bin LIBGUESTFS_BACKEND_SETTINGS=force_tcg chroot root bash -ec "cd /mnt; . ./commands"'`)
	u.hasBaked("node.qcow2")
}

// imageBuilder returns a user who has the script of gen image for the spec of gen init.
func imageBuilder(t *testing.T) (*user, *cloudSite) {
	t.Helper()
	site := serveCloudWith(t, absolute(cmp.Or(*otherCloudImage, plainImage)))
	u := newUser(t, &syscall.Credential{}, build+"/bin/kubectl")
	u.env = append(u.env, "PATH="+u.file("bin")+":/usr/sbin:/usr/bin")
	u.writeSpec(site.complete(u.init(cloudProfile)))
	u.run("gen image")
	return u, site
}

// hasBaked looks into the root file system of an image, which is where Debian's images have it.
func (u *user) hasBaked(image string) {
	t := u.t.(*testing.T)
	t.Helper()
	u.run("qemu-img convert -O raw " + image + " raw && mkdir disk")
	run(t, "mount", "-o", "ro,loop,offset=128M", u.file("raw"), u.file("disk"))
	defer run(t, "umount", u.file("disk"))
	looks := []look{
		{"chroot . dpkg-query --show --showformat '${db:Status-Abbrev}' containerd kubeadm kubelet", `^[hi]i hi hi $`},
		{"ls -d var/lib/containerd/*.overlayfs/snapshots/*/fs | wc -l", `^([5-9]|\d\d)\n$`},
		{"find etc/machine-id etc/ssh/ssh_host_* root/.ssh/* home/*/.ssh/* var/lib/cloud/instances tmp/* -size +0 2>/dev/null", `^$`},
		{"ls usr/sbin/policy-rc.d etc/apt/trusted.gpg.d/mirror.asc 2>/dev/null", `^$`},
	}
	images, err := u.shell("gen list images").Output()
	must(t, err)
	if !strings.Contains(string(images), "kube-apiserver") {
		t.Fatalf("gen list images prints %q", images)
	}
	for _, name := range strings.Fields(string(images)) {
		name, _, _ = strings.Cut(name, "@")
		looks = append(looks, look{"grep -l -F " + name + " var/lib/containerd/*.bolt/meta.db", `meta\.db`})
	}
	for _, l := range looks {
		command := exec.Command("bash", "-c", l.command)
		command.Dir = u.file("disk")
		if out, _ := command.CombinedOutput(); !regexp.MustCompile(l.want).Match(out) { // the output says more than the exit code
			t.Errorf("in the image, %s does not match %q:\n%s", l.command, l.want, out)
		}
	}
	keepPassed(t)
}
