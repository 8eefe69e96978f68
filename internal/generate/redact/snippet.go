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

// SnippetPlaceholder replaces a snippet that is hidden entirely.
const SnippetPlaceholder = Mark + ": " + Mark + "\n"

// partlyRedactedKeys are the top-level cloud-config and Ignition keys under which secrets can be recognized. All
// values under other keys are redacted, because most of these keys configure agents and subscriptions that each name
// their secrets differently.
var partlyRedactedKeys = strings.Fields(
	`write_files users user groups bootcmd runcmd packages apt yum_repos ca_certs ca-certs timezone ntp locale
	keyboard resolv_conf disk_setup fs_setup device_aliases mounts mount_default_fields swap growpart final_message ssh_authorized_keys
	ssh_import_id ssh_genkeytypes ignition storage systemd passwd kernelArguments kernel_arguments variant version`)

var (
	// nestedSecretKeyPattern matches the keys under partlyRedactedKeys whose entire value is secret.
	nestedSecretKeyPattern = regexp.MustCompile(`^(passwordHash|keyFile|clevis|httpHeaders|headers|config|debconf_selections)$`)
	// grubHashPattern matches the password hashes that Butane generates from grub.users.
	grubHashPattern = regexp.MustCompile(`grub\.pbkdf2\.\S+`)
)

// Snippet returns the contents of a node.Snippet as YAML, with its secrets redacted.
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

// decodeWriteFilesEntry converts the content of a write_files entry to plain text, so that secrets in it can be
// detected.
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

// redactYAMLNode redacts the secrets in a YAML tree in place. If secret is true, it keeps only keys, booleans and
// nulls.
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

// redactCommandArguments handles a command that is written as a list of arguments. If the joined arguments contain a
// secret, it replaces the list with a single redacted string.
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

// isPrivateFileEntry reports whether a YAML mapping describes a file with a private mode. A mode without a leading 0
// could be octal or decimal, so it is treated as private.
func isPrivateFileEntry(n *yaml.Node) bool {
	mode := decode.LookupNode(n, "permissions")
	if mode.IsZero() {
		mode = decode.LookupNode(n, "mode")
	}
	isDecimal := mode.Tag == "!!int" && !strings.HasPrefix(mode.Value, "0")
	return isDecimal || hasPrivateMode(decode.LookupNode(n, "path").Value, strings.TrimPrefix(mode.Value, "0o"))
}
