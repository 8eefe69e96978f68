package render

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"muster/internal/base/problem"
	"muster/internal/node"
	"muster/internal/render/payload"
)

// Allowed characters of names. All are printable ASCII, because cloud-init 19.4 runs under Python 2.7 in the C locale
// and fails on any other character in a path or a key.
var (
	printablePath = regexp.MustCompile(`^/[!-~]([ -~]*[!-~])?$`)
	accountName   = regexp.MustCompile(`^([A-Za-z_]|[0-9][0-9._-]*[A-Za-z_])[A-Za-z0-9_.-]{0,31}$`)
	instanceID    = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,254}$`) // a folder's name in /var/lib/cloud/instances
	hostname      = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?(\.[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?)*$`)
	unitName      = regexp.MustCompile(`^[A-Za-z0-9_\\][A-Za-z0-9:_.\\-]*(@[A-Za-z0-9:_.\\-]+)?` +
		`\.(service|socket|device|mount|automount|swap|target|path|timer|slice|scope)$`)
	templateName  = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9:_.\\-]*@\.(service|socket|mount|path|swap|target|timer|slice)$`)
	dropInName    = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9:_.@\\-]*\.conf$`)
	passwordHash  = regexp.MustCompile(`^[!-9;-~]+$`) // anything but the colon that separates fields of /etc/shadow
	loginShell    = regexp.MustCompile(`^/[!-9;-~]+$`)
	authorizedKey = regexp.MustCompile(`^[!"$-~]([ -~]*[!-~])?$`) // no comment line
)

// hostnameMax is Linux's limit in bytes.
const hostnameMax = 64

// notKept are folders without files on a disk. Package spec says which files may be below /run and /tmp.
var notKept = []string{"/proc/", "/sys/", "/dev/"}

// check reports everything in cfg that some document could not carry exactly. Files may contain any bytes.
func check(cfg node.Config, refused *problem.List) {
	if !instanceID.MatchString(cfg.InstanceID) {
		refused.Errorf(cfg.At, "use letters, digits, dots, hyphens and underscores",
			"the instance-id %q is not a valid directory name", cfg.InstanceID)
	}
	switch {
	case cfg.Hostname == "":
	case cfg.Pool:
		refused.Errorf(cfg.At, "remove the hostname", "pool %s: all its machines would have the hostname %q", cfg.Name, cfg.Hostname)
	case len(cfg.Hostname) > hostnameMax || !hostname.MatchString(cfg.Hostname):
		refused.Errorf(cfg.At, "use letters, digits, hyphens and dots, 64 at most", "%q is not a hostname", cfg.Hostname)
	}
	if !cleanPath(cfg.Done) {
		refused.Errorf(cfg.At, "name a file by its absolute path", "%q cannot be the file that marks the end of the first boot", cfg.Done)
	}
	checkFiles(cfg, refused)
	checkUnits(cfg, refused)
	checkUsers(cfg, refused)
	if cfg.Network != nil {
		checkNetwork(*cfg.Network, cfg.At, refused)
	}
}

// cleanPath reports whether p is absolute, in its shortest form, and without a slash at the end.
func cleanPath(p string) bool {
	return printablePath.MatchString(p) && path.Clean(p) == p
}

// checkFiles checks the paths of files, links and programs.
func checkFiles(cfg node.Config, refused *problem.List) {
	written := map[string]problem.At{}
	for _, f := range cfg.Files {
		if !checkPath(cfg, f.Path, f.At, written, refused) {
			continue
		}
		checkMode(f.Path, f.Mode, f.At, refused)
		for _, owner := range []string{f.Owner, f.Group} {
			if owner != "" && !accountName.MatchString(owner) {
				refused.Errorf(f.At, "use the name of a user or a group", "%s: %q cannot own a file", f.Path, owner)
			}
		}
	}
	for _, p := range cfg.Programs {
		if checkPath(cfg, p.Path, p.At, written, refused) {
			checkMode(p.Path, p.Mode, p.At, refused)
			checkProgram(p, refused)
		}
	}
	for _, l := range cfg.Symlinks {
		if checkPath(cfg, l.Path, l.At, written, refused) {
			checkSymlink(cfg, l, refused)
		}
	}
	for _, l := range cfg.Symlinks {
		checkFolders(l.Path, l.At, written, refused)
	}
	for _, f := range cfg.Files {
		checkFolders(f.Path, f.At, written, refused)
	}
	for _, p := range cfg.Programs {
		checkFolders(p.Path, p.At, written, refused)
	}
}

// checkSymlink refuses a link in place of a folder that the first boot needs.
func checkSymlink(cfg node.Config, l node.Symlink, refused *problem.List) {
	if !printablePath.MatchString("/" + l.Target) {
		refused.Errorf(l.At, "use a path of printable ASCII characters", "%s: %q cannot be the target of a link", l.Path, l.Target)
	}
	for _, needed := range []string{node.UnitFolder, cfg.Done} {
		if strings.HasPrefix(needed, l.Path+"/") {
			refused.Errorf(l.At, "link a directory below it, or use system.mounts", "%s cannot be a link: the first boot needs %s",
				l.Path, needed)
		}
	}
}

// checkPath reports whether p is a path at all, and adds it to written. It refuses a path that is written twice.
func checkPath(cfg node.Config, p string, at problem.At, written map[string]problem.At, refused *problem.List) bool {
	before, twice := written[p]
	switch {
	case !cleanPath(p):
		refused.Errorf(at, "use an absolute path of printable ASCII characters, without . and ..",
			"%q cannot be the path of a file", p)
		return false
	case twice:
		refused.Errorf(at.Or(before), "list it only once", "%s is written twice", p)
	case p == "/etc/hostname" && cfg.Hostname != "":
		refused.Errorf(at, "remove the file", "%s is written from the hostname", p)
	case strings.HasPrefix(p, node.UnitFolder):
		refused.Errorf(at, "define it as a unit or a drop-in", "%s is a file of systemd's units", p)
	case strings.HasPrefix(p, "/etc/systemd/network/10-muster-"), strings.HasPrefix(p, "/etc/systemd/network/20-muster-"):
		refused.Errorf(at, "give it another name", "%s is a name of the files that the network is written to", p)
	case slices.ContainsFunc(notKept, func(folder string) bool { return strings.HasPrefix(p, folder) }):
		refused.Errorf(at, "move it to a persistent directory", "%s does not stay on the disk", p)
	}
	written[p] = at
	return true
}

// checkFolders refuses a path below another one that is written.
func checkFolders(p string, at problem.At, written map[string]problem.At, refused *problem.List) {
	for folder := path.Dir(p); folder != "/" && folder != "."; folder = path.Dir(folder) {
		if above, isFile := written[folder]; isFile {
			refused.Errorf(at.Or(above), "rename one of them", "%s lies in %s, which is a file", p, folder)
		}
	}
}

func checkMode(p string, mode fs.FileMode, at problem.At, refused *problem.List) {
	if mode&^fs.ModePerm != 0 {
		refused.Errorf(at, "set it with a command", "%s: the mode %v is more than permissions", p, mode)
	}
}

// checkProgram unpacks a program, so that no document has a program that the machine would refuse or, worse, another
// one. It also refuses a digest in capitals, because machines compare the text.
func checkProgram(p node.Program, refused *problem.List) {
	if p.Size <= 0 || p.Size > payload.ProgramLimit {
		refused.Errorf(p.At, "deliver it by media or url", "%s: a binary of %d bytes is none or is more than the %d that a "+
			"boot config carries", p.Path, p.Size, payload.ProgramLimit)
		return
	}
	digest, size, err := payload.Measure(p.Gzip, p.Size)
	switch {
	case err != nil:
		refused.Errorf(p.At, "compress it with gzip again", "%s: the binary cannot be unpacked: %v", p.Path, err)
	case size != p.Size:
		refused.Errorf(p.At, "give the size before compression", "%s: the binary has %d bytes when unpacked, not %d", p.Path, size,
			p.Size)
	case digest != p.SHA256:
		refused.Errorf(p.At, "give the digest before compression, in lower case",
			"%s: the binary's SHA-256 is %s when unpacked, not %q", p.Path, digest, p.SHA256)
	}
}

func checkUnits(cfg node.Config, refused *problem.List) {
	seen := map[string]bool{}
	for _, u := range cfg.Units {
		if !unitName.MatchString(u.Name) && !templateName.MatchString(u.Name) {
			refused.Errorf(u.At, "use a name such as mine.service", "%q cannot be the name of a systemd unit", u.Name)
			continue
		}
		if seen[u.Name] {
			refused.Errorf(u.At, "list it only once", "unit %s is listed twice", u.Name)
		}
		seen[u.Name] = true
		checkUnit(u, u.Name == cfg.Start, refused)
	}
	if i := slices.IndexFunc(cfg.Units, func(u node.Unit) bool { return u.Name == cfg.Start }); i < 0 || cfg.Units[i].Contents == "" {
		refused.Errorf(cfg.At, "add it to the units", "the first unit, %q, is not written by the boot config", cfg.Start)
	}
}

func checkUnit(u node.Unit, isStart bool, refused *problem.List) {
	enabled := isStart || (u.Enabled != nil && *u.Enabled)
	switch {
	case u.Contents == "" && len(u.DropIns) == 0 && u.Enabled == nil && !u.Mask:
		refused.Errorf(u.At, "give it contents or a drop-in, enable, disable or mask it", "unit %s is empty", u.Name)
	case u.Mask && (u.Contents != "" || len(u.DropIns) > 0 || u.Enabled != nil || isStart):
		refused.Errorf(u.At, "remove its other settings", "unit %s is masked, and cannot have other settings", u.Name)
	case isStart && u.Enabled != nil && !*u.Enabled:
		refused.Errorf(u.At, "enable it", "unit %s has to start at every boot", u.Name)
	case enabled && templateName.MatchString(u.Name):
		refused.Errorf(u.At, "name an instance, such as mine@1.service", "unit %s is a template and cannot be enabled", u.Name)
	case enabled && u.Contents != "" && !node.Installable(u.Contents):
		refused.Errorf(u.At, "add [Install] with WantedBy=", "unit %s is enabled, but has no install target", u.Name)
	}
	checkUnitText(u, u.Name, u.Contents, refused)
	seen := map[string]bool{}
	for _, d := range u.DropIns {
		switch {
		case !dropInName.MatchString(d.Name):
			refused.Errorf(u.At, "use a name such as 10-mine.conf", "unit %s: %q cannot be the name of a drop-in", u.Name, d.Name)
			continue
		case seen[d.Name]:
			refused.Errorf(u.At, "list it only once", "unit %s: drop-in %s is listed twice", u.Name, d.Name)
		case d.Contents == "":
			refused.Errorf(u.At, "give it contents", "unit %s: drop-in %s is empty", u.Name, d.Name)
		}
		seen[d.Name] = true
		checkUnitText(u, u.Name+": "+d.Name, d.Contents, refused)
	}
}

// checkUnitText refuses what a JSON string or a systemd unit cannot hold.
func checkUnitText(u node.Unit, name, contents string, refused *problem.List) {
	if !utf8.ValidString(contents) || strings.ContainsRune(contents, 0) {
		refused.Errorf(u.At, "use UTF-8 text", "unit %s holds bytes that are not text", name)
	}
}

func checkUsers(cfg node.Config, refused *problem.List) {
	seen := map[string]bool{}
	for _, u := range cfg.Users {
		if !accountName.MatchString(u.Name) {
			refused.Errorf(u.At, "use letters, digits, dots, hyphens and underscores, 32 at most", "%q cannot be the name of a user",
				u.Name)
			continue
		}
		if seen[u.Name] {
			refused.Errorf(u.At, "list it only once", "user %s is listed twice", u.Name)
		}
		seen[u.Name] = true
		checkUser(u, refused)
	}
}

func checkUser(u node.User, refused *problem.List) {
	if u.PasswordHash != "" && !passwordHash.MatchString(u.PasswordHash) {
		refused.Errorf(u.At, "use the output of mkpasswd", "user %s: the password hash has characters that no hash has", u.Name)
	}
	if u.Shell != "" && (!loginShell.MatchString(u.Shell) || path.Clean(u.Shell) != u.Shell) {
		refused.Errorf(u.At, "use an absolute path", "user %s: %q is not a shell", u.Name, u.Shell)
	}
	for i, key := range u.SSHAuthorizedKeys {
		switch {
		case !authorizedKey.MatchString(key):
			refused.Errorf(u.At, "use one line of ASCII, without surrounding white space",
				"user %s: SSH key %d is not a line of authorized_keys", u.Name, i+1)
		case slices.Contains(u.SSHAuthorizedKeys[:i], key):
			refused.Errorf(u.At, "list it only once", "user %s: SSH key %d is listed twice", u.Name, i+1)
		}
	}
	for i, group := range u.Groups {
		switch {
		case !accountName.MatchString(group):
			refused.Errorf(u.At, "use the name of a group", "user %s: %q cannot be the name of a group", u.Name, group)
		case slices.Contains(u.Groups[:i], group):
			refused.Errorf(u.At, "list it only once", "user %s: group %s is listed twice", u.Name, group)
		}
	}
}
