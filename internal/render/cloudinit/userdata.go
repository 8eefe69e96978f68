package cloudinit

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/node"
	"muster/internal/render/payload"
)

// text is a string that every YAML reader takes for the same string. It is always quoted, or a literal block if
// payload.Plain allows that. Readers of YAML 1.1, such as cloud-init's, take yes, 0888, 1_000, 12:30:45, = and more
// for something else, and know more line ends than YAML 1.2.
type text string

// MarshalYAML implements yaml.Marshaler.
func (t text) MarshalYAML() (any, error) {
	style := yaml.DoubleQuotedStyle
	if payload.Plain(t) {
		style = yaml.LiteralStyle
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Style: style, Value: string(t)}, nil
}

// UnmarshalYAML implements yaml.Unmarshaler. It refuses a string without quotes, because another reader may not take
// it for a string.
func (t *text) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind != yaml.ScalarNode || n.Style&(yaml.DoubleQuotedStyle|yaml.LiteralStyle) == 0 {
		return fmt.Errorf("line %d: not a quoted string", n.Line)
	}
	*t = text(n.Value)
	return nil
}

func texts(of []string) []text {
	var all []text
	for _, s := range of {
		all = append(all, text(s))
	}
	return all
}

func textStrings(of []text) []string {
	var all []string
	for _, t := range of {
		all = append(all, string(t))
	}
	return all
}

// command is a program with its arguments. cloud-init quotes each for the shell, so none of them is shell code,
// unless the program is a shell.
type command []text

// userData is cloud-init's own configuration: https://docs.cloud-init.io/en/latest/reference/modules.html
type userData struct {
	WriteFiles       []writeFile `yaml:"write_files"`
	Hostname         text        `yaml:"hostname"`
	FQDN             text        `yaml:"fqdn"`
	PreferFQDN       *bool       `yaml:"prefer_fqdn_over_hostname"`
	PreserveHostname *bool       `yaml:"preserve_hostname"`
	ManageEtcHosts   *bool       `yaml:"manage_etc_hosts"`
	Users            []user      `yaml:"users"`
	BootCmd          []command   `yaml:"bootcmd"`
	RunCmd           []command   `yaml:"runcmd"`
	// snippet has further keys, and further items of these lists.
	snippet []byte
	// commented adds overviewComment and bootComment.
	commented bool
}

// writeFile is one entry of write_files. It has no defer, which cloud-init 19.4 does not know.
type writeFile struct {
	Path        text `yaml:"path"`
	Permissions text `yaml:"permissions"`
	Owner       text `yaml:"owner"`
	Encoding    text `yaml:"encoding"`
	Content     text `yaml:"content"`
}

const (
	encodingBase64 = "b64"
	encodingGzip   = "gz+b64"
	// rootOwner owns every file while write_files runs; see chownCommands.
	rootOwner = root + ":" + root
)

// user is one entry of users. If everything is empty, it is the word default: the image's own user, which cloud-init
// would drop if only other users were listed.
type user struct {
	Name              text   `yaml:"name"`
	SSHAuthorizedKeys []text `yaml:"ssh_authorized_keys,omitempty"`
	Groups            []text `yaml:"groups,omitempty"`
	NoUserGroup       bool   `yaml:"no_user_group,omitempty"`
	Shell             text   `yaml:"shell,omitempty"`
	// HashedPasswd is used instead of passwd, because only this one is set again if a cut left a user without a
	// password.
	HashedPasswd text `yaml:"hashed_passwd,omitempty"`
	LockPasswd   bool `yaml:"lock_passwd"`
}

const defaultUser text = "default"

// MarshalYAML implements yaml.Marshaler.
func (u user) MarshalYAML() (any, error) {
	if u.Name == "" {
		return defaultUser, nil
	}
	type plain user
	return plain(u), nil
}

// UnmarshalYAML implements yaml.Unmarshaler.
func (u *user) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind == yaml.ScalarNode {
		if n.Value != string(defaultUser) {
			return fmt.Errorf("line %d: user %q has no settings", n.Line, n.Value)
		}
		return nil
	}
	type plain user
	return n.Decode((*plain)(u))
}

// metaData is what the NoCloud data source needs in addition to user-data, even if a platform has its own.
type metaData struct {
	InstanceID    text `yaml:"instance-id"`
	LocalHostname text `yaml:"local-hostname,omitempty"`
	// Network is for the data source VMware, which reads guestinfo. NoCloud ignores it.
	Network *networkConfig `yaml:"network,omitempty"`
}

func userDataOf(cfg node.Config, in *textStyle) userData {
	files := diskFiles(cfg)
	written := digest(files)
	doc := userData{
		ManageEtcHosts: new(bool), // Debian's cloud images would write /etc/hosts anew at every boot
		PreferFQDN:     cfg.PreferFQDN,
		Users:          usersOf(cfg.Users),
		BootCmd:        prependSaveOriginals([]command{repairCommand(cfg, written)}, cfg.Originals),
		RunCmd:         startCommands(cfg, files, written),
	}
	doc.BootCmd = append(doc.BootCmd, resolverCommands(cfg)...)
	if cfg.PreferFQDN != nil {
		doc.BootCmd = append(doc.BootCmd, resetHostnameCommand)
	}
	if cfg.Hostname != "" {
		// Both keys have the same value. From hostname alone cloud-init takes only the first label on Debian. On
		// CentOS 7 it prefers a domain name from the platform's meta-data.
		doc.Hostname = text(cfg.Hostname)
		doc.FQDN = text(cfg.Hostname)
		doc.PreserveHostname = new(bool)
	}
	for _, f := range files {
		doc.WriteFiles = append(doc.WriteFiles, writeFileOf(f, in))
	}
	return doc.withSnippet(cfg)
}

func writeFileOf(f diskFile, in *textStyle) writeFile {
	w, _ := payload.ConvertCached(&in.entries, f.contents, func(contents []byte) (writeFile, error) { return contentOf(contents, in), nil })
	w.Path = text(f.path)
	w.Permissions = text(fmt.Sprintf("%04o", f.mode))
	w.Owner = rootOwner
	return w
}

// contentOf returns an entry with only the content and its encoding.
func contentOf(contents []byte, in *textStyle) writeFile {
	if len(contents) == 0 || in.isText(contents) {
		return writeFile{Content: text(contents)}
	}
	body, compressed := payload.Shorter(contents, len(encodingGzip)-len(encodingBase64))
	if compressed {
		return writeFile{Content: text(body), Encoding: encodingGzip}
	}
	return writeFile{Content: text(body), Encoding: encodingBase64}
}

// Header makes cloud-init take user-data as configuration, and must be the first line. Packed user-data has another
// one.
const Header = "#cloud-config\n"

// marshal returns user-data.
//
// It writes everything but users by hand, because yaml.v3 was the slowest part of making a document. All values are
// in quotes or literal blocks. yaml.v3 reads the result back.
func (doc userData) marshal(in *textStyle) (all payload.Pieces, err error) {
	to := append(make([]byte, 0, payload.Limit), Header...)
	if doc.commented {
		to = append(to, overviewComment...)
	}
	to = append(to, writeFilesKey...)
	for _, f := range doc.WriteFiles {
		to = f.appendHead(to)
		if len(f.Content) < payload.LargeFileSize {
			to = in.appendValue(to, contentKey, f.Content)
			continue
		}
		content, _ := payload.ConvertCached(&in.values, f.Content,
			func(t text) ([]byte, error) { return in.appendValue(nil, contentKey, t), nil })
		all = append(all, payload.Piece{Data: slices.Clip(to)}, payload.Piece{Data: content, Shared: true})
		to = to[len(to):]
	}
	to = doc.appendSnippet(to, "write_files", true)
	if doc.Hostname != "" {
		to = appendCompactValue(to, "hostname: ", doc.Hostname)
	}
	if doc.FQDN != "" {
		to = appendCompactValue(to, "fqdn: ", doc.FQDN)
	}
	if doc.PreferFQDN != nil {
		to = fmt.Appendf(to, "prefer_fqdn_over_hostname: %t\n", *doc.PreferFQDN)
	}
	if doc.PreserveHostname != nil {
		to = fmt.Appendf(to, "preserve_hostname: %t\n", *doc.PreserveHostname)
	}
	if doc.ManageEtcHosts != nil {
		to = fmt.Appendf(to, "manage_etc_hosts: %t\n", *doc.ManageEtcHosts)
	}
	if len(doc.Users) > 0 {
		users, err := marshal(map[string][]user{"users": doc.Users})
		if err != nil {
			return nil, err
		}
		to = append(to, users...)
	}
	to = doc.appendSnippet(to, "users", len(doc.Users) > 0)
	to = append(to, bootCmdKey...)
	if doc.commented {
		to = append(to, bootComment...)
	}
	to = appendCommands(to, doc.BootCmd, in)
	to = doc.appendSnippet(to, "bootcmd", true)
	to = doc.appendSnippet(append(to, "runcmd:\n"...), "runcmd", true) // first, because Muster's last command starts the steps
	to = appendCommands(to, doc.RunCmd, in)
	to = doc.appendSnippet(to, anyUnsharedKey, false)
	return append(all, payload.Piece{Data: to}), nil
}

// appendCommands writes each command on one line, unless one of its words is a script.
func appendCommands(to []byte, all []command, in *textStyle) []byte {
	for _, c := range all {
		if slices.ContainsFunc(c, func(word text) bool { return strings.Contains(string(word), "\n") }) {
			key := "  - - "
			for _, word := range c {
				to = in.appendValue(to, key, word)
				key = "    - "
			}
			continue
		}
		to = append(to, "  - ["...)
		for i, word := range c {
			if i > 0 {
				to = append(to, ", "...)
			}
			to = strconv.AppendQuoteToASCII(to, string(word))
		}
		to = append(to, "]\n"...)
	}
	return to
}

// appendHead writes an entry of write_files like yaml.v3, up to its content.
func (w writeFile) appendHead(to []byte) []byte {
	to = appendCompactValue(to, entryPrefix+"path: ", w.Path)
	to = appendCompactValue(to, "    permissions: ", w.Permissions)
	to = appendCompactValue(to, "    owner: ", w.Owner)
	if w.Encoding != "" {
		to = appendCompactValue(to, "    encoding: ", w.Encoding)
	}
	return to
}

func usersOf(all []node.User) []user {
	if len(all) == 0 {
		return nil
	}
	list := []user{{}}
	for _, u := range all {
		list = append(list, user{
			Name:              text(u.Name),
			SSHAuthorizedKeys: texts(u.SSHAuthorizedKeys),
			Groups:            texts(u.Groups),
			NoUserGroup:       u.NoOwnGroup,
			Shell:             text(u.Shell),
			HashedPasswd:      text(u.PasswordHash),
			LockPasswd:        u.PasswordHash == "",
		})
	}
	return list
}
