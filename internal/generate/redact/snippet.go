package redact

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/render/cloudinit"
	"muster/internal/render/ignition"
	"muster/internal/render/payload"
)

// WholeSnippet stands for a snippet of which nothing is shown.
const WholeSnippet = Mark + ": " + Mark + "\n"

// openKeys are the top keys of cloud-config and Ignition in which secrets can be told from the rest. Most others configure
// agents and subscriptions, each with its own word for a secret.
var openKeys = strings.Fields(`write_files users user groups bootcmd runcmd packages apt yum_repos ca_certs ca-certs timezone ntp locale
	keyboard resolv_conf disk_setup fs_setup device_aliases mounts mount_default_fields swap growpart final_message ssh_authorized_keys
	ssh_import_id ssh_genkeytypes ignition storage systemd passwd kernelArguments kernel_arguments variant version`)

var (
	// secretBelow matches the keys inside openKeys whose whole value is secret.
	secretBelow = regexp.MustCompile(`^(passwordHash|keyFile|clevis|httpHeaders|headers|config|debconf_selections)$`)
	// grubHash is what Butane makes of grub.users.
	grubHash = regexp.MustCompile(`grub\.pbkdf2\.\S+`)
)

// Snippet returns the contents of a node.Snippet as YAML without secrets.
func Snippet(contents []byte) []byte {
	readable, err := ignition.ReadableSnippet(contents)
	if err != nil {
		return []byte(WholeSnippet)
	}
	root := decode.ParseExternal(readable, decode.Advice{}, &problem.List{})
	if root == nil || root.Kind != yaml.MappingNode {
		return []byte(WholeSnippet)
	}
	for _, entry := range decode.Child(root, "write_files").Content {
		unpack(entry)
	}
	for key, value := range decode.Pairs(root) {
		hideIn(value, !slices.Contains(openKeys, key.Value))
	}
	hidden, err := cloudinit.MarshalSnippet(root)
	if err != nil {
		return []byte(WholeSnippet)
	}
	return hidden
}

// unpack decodes an entry of write_files, so that secrets are found in it.
func unpack(entry *yaml.Node) {
	file, err := cloudinit.DecodeWriteFilesEntry(entry)
	switch content := decode.Child(entry, "content"); {
	case err != nil:
		setText(content, Mark)
	case len(file.Contents) == 0 || payload.IsText(file.Contents):
		setText(content, string(file.Contents))
	default:
		setText(content, fmt.Sprintf("binary, %d bytes, sha256 %x", len(file.Contents), sha256.Sum256(file.Contents)))
	}
	setText(decode.Child(entry, "encoding"), "text/plain")
}

func setText(n *yaml.Node, text string) {
	*n = yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Value: text}
}

// hideIn changes a tree. With secret, only its keys and switches stay.
func hideIn(n *yaml.Node, secret bool) {
	switch {
	case n.Kind == yaml.MappingNode:
		private := isPrivateFile(n)
		for key, value := range decode.Pairs(n) {
			isContents := slices.Contains([]string{"content", "contents", "append", "source"}, key.Value)
			hideIn(value, secret || (private && isContents) || isSecretName(key.Value) || secretBelow.MatchString(key.Value))
		}
	case n.Kind == yaml.SequenceNode:
		for _, item := range n.Content {
			hideIn(item, secret)
			hideArguments(item)
		}
	case n.Style == 0 && slices.Contains([]string{"true", "false", "yes", "no", "null"}, strings.ToLower(n.Value)):
	case secret || n.Tag == "!!binary":
		setText(n, Mark)
	default:
		if hidden := grubHash.ReplaceAllString(Text(n.Value), Mark); hidden != n.Value {
			setText(n, hidden)
		}
	}
}

// hideArguments makes one line of a command's words, if only together they show a secret.
func hideArguments(command *yaml.Node) {
	if command.Kind != yaml.SequenceNode {
		return
	}
	var words []string
	for _, word := range command.Content {
		if strings.ContainsAny(word.Value, " \t\n\"'&|;<>") {
			words = append(words, fmt.Sprintf("%q", word.Value))
		} else {
			words = append(words, word.Value)
		}
	}
	if line := strings.Join(words, " "); Text(line) != line {
		setText(command, Text(line))
	}
}

// isPrivateFile reports whether a mapping is a file with a private mode. A number without a leading 0 may be meant as octal
// or as decimal, so it counts as private.
func isPrivateFile(n *yaml.Node) bool {
	mode := decode.Child(n, "permissions")
	if mode.IsZero() {
		mode = decode.Child(n, "mode")
	}
	isDecimal := mode.Tag == "!!int" && !strings.HasPrefix(mode.Value, "0")
	return isDecimal || hasPrivateMode(decode.Child(n, "path").Value, strings.TrimPrefix(mode.Value, "0o"))
}
