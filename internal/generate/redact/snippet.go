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

// SnippetPlaceholder stands for a snippet of which nothing is shown.
const SnippetPlaceholder = Mark + ": " + Mark + "\n"

// partlyRedactedKeys are the top keys of cloud-config and Ignition in which secrets can be told from the rest. Most others configure
// agents and subscriptions, each with its own word for a secret.
var partlyRedactedKeys = strings.Fields(
	`write_files users user groups bootcmd runcmd packages apt yum_repos ca_certs ca-certs timezone ntp locale
	keyboard resolv_conf disk_setup fs_setup device_aliases mounts mount_default_fields swap growpart final_message ssh_authorized_keys
	ssh_import_id ssh_genkeytypes ignition storage systemd passwd kernelArguments kernel_arguments variant version`)

var (
	// nestedSecretKeyPattern matches the keys inside partlyRedactedKeys whose whole value is secret.
	nestedSecretKeyPattern = regexp.MustCompile(`^(passwordHash|keyFile|clevis|httpHeaders|headers|config|debconf_selections)$`)
	// grubHashPattern is what Butane makes of grub.users.
	grubHashPattern = regexp.MustCompile(`grub\.pbkdf2\.\S+`)
)

// Snippet returns the contents of a node.Snippet as YAML without secrets.
func Snippet(contents []byte) []byte {
	readable, err := ignition.ReadableSnippet(contents)
	if err != nil {
		return []byte(SnippetPlaceholder)
	}
	root := decode.ParseExternal(readable, decode.Advice{}, &problem.List{})
	if root == nil || root.Kind != yaml.MappingNode {
		return []byte(SnippetPlaceholder)
	}
	for _, entry := range decode.LookupNode(root, "write_files").Content {
		decodeWriteFilesEntry(entry)
	}
	for key, value := range decode.MappingEntries(root) {
		redactYAMLNode(value, !slices.Contains(partlyRedactedKeys, key.Value))
	}
	hidden, err := cloudinit.MarshalSnippet(root)
	if err != nil {
		return []byte(SnippetPlaceholder)
	}
	return hidden
}

// decodeWriteFilesEntry decodes an entry of write_files, so that secrets are found in it.
func decodeWriteFilesEntry(entry *yaml.Node) {
	file, err := cloudinit.DecodeWriteFilesEntry(entry)
	switch content := decode.LookupNode(entry, "content"); {
	case err != nil:
		setQuotedScalar(content, Mark)
	case len(file.Contents) == 0 || payload.IsText(file.Contents):
		setQuotedScalar(content, string(file.Contents))
	default:
		setQuotedScalar(content, fmt.Sprintf("binary, %d bytes, sha256 %x", len(file.Contents), sha256.Sum256(file.Contents)))
	}
	setQuotedScalar(decode.LookupNode(entry, "encoding"), "text/plain")
}

func setQuotedScalar(n *yaml.Node, text string) {
	*n = yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Value: text}
}

// redactYAMLNode changes a tree. With secret, only its keys and switches stay.
func redactYAMLNode(n *yaml.Node, secret bool) {
	switch {
	case n.Kind == yaml.MappingNode:
		private := isPrivateFileEntry(n)
		for key, value := range decode.MappingEntries(n) {
			isContents := slices.Contains([]string{"content", "contents", "append", "source"}, key.Value)
			redactYAMLNode(value, secret || (private && isContents) || isSecretName(key.Value) ||
				nestedSecretKeyPattern.MatchString(key.Value))
		}
	case n.Kind == yaml.SequenceNode:
		for _, item := range n.Content {
			redactYAMLNode(item, secret)
			redactCommandArguments(item)
		}
	case n.Style == 0 && slices.Contains([]string{"true", "false", "yes", "no", "null"}, strings.ToLower(n.Value)):
	case secret || n.Tag == "!!binary":
		setQuotedScalar(n, Mark)
	default:
		if hidden := grubHashPattern.ReplaceAllString(Text(n.Value), Mark); hidden != n.Value {
			setQuotedScalar(n, hidden)
		}
	}
}

// redactCommandArguments makes one line of a command's words, if only together they show a secret.
func redactCommandArguments(command *yaml.Node) {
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
		setQuotedScalar(command, Text(line))
	}
}

// isPrivateFileEntry reports whether a mapping is a file with a private mode. A number without a leading 0 may be meant as octal
// or as decimal, so it counts as private.
func isPrivateFileEntry(n *yaml.Node) bool {
	mode := decode.LookupNode(n, "permissions")
	if mode.IsZero() {
		mode = decode.LookupNode(n, "mode")
	}
	isDecimal := mode.Tag == "!!int" && !strings.HasPrefix(mode.Value, "0")
	return isDecimal || hasPrivateMode(decode.LookupNode(n, "path").Value, strings.TrimPrefix(mode.Value, "0o"))
}
