package kubernetes

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"muster/internal/rendezvous"
)

// Encryption implements rendezvous.Cluster. An unreadable file is reported in the Unknown field and not as an error.
// It must not block other control planes from joining, because they may be replacing this machine.
func (c *Cluster) Encryption(context.Context) (rendezvous.Encryption, error) {
	if !c.Joined() {
		return rendezvous.Encryption{}, rendezvous.ErrNoCluster
	}
	manifest, err := c.ReadAPIServerManifest()
	if err != nil {
		return rendezvous.Encryption{Unknown: err.Error()}, nil
	}
	if manifest.EncryptionFile == "" || manifest.EncryptionFile == filepath.Join(c.PKI, EncryptionFile) {
		return rendezvous.Encryption{}, nil
	}
	found, err := describeEncryption(manifest.EncryptionFile)
	if err != nil {
		return rendezvous.Encryption{Unknown: err.Error()}, nil
	}
	return found, nil
}

var (
	wordPattern = regexp.MustCompile(`[\w+/=*][-\w+/=*.]*`)
	// keyOrProviderPattern matches the identity and kms providers, and secret fields. The second group captures the
	// secret if it is plain base64 of a valid key length.
	keyOrProviderPattern = regexp.MustCompile(`\b(identity|kms|secret)["']?\s*:(?:\s*["']?` +
		`([\w+/]{22}==|[\w+/]{43}=|[\w+/]{32})(?:["',}]|\s+[-}]|\s+\w+:|\s*$))?`)
)

// describeEncryption returns the digests of an EncryptionConfiguration file and of its keys. It uses regular
// expressions, because a YAML parser would make the binary too large (see parseKubeconfig).
func describeEncryption(file string) (rendezvous.Encryption, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return rendezvous.Encryption{}, err
	}
	text := yamlCommentPattern.ReplaceAllString(string(data), "")
	words := strings.Join(wordPattern.FindAllString(text, -1), " ")
	return rendezvous.Encryption{File: file, Digest: encryptionDigest(words), Keys: encryptionKeyDigests(text)}, nil
}

func encryptionDigest(text string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte("muster encryption\x00"+text)))
}

func encryptionKeyDigests(text string) (keys []string) {
	for _, match := range keyOrProviderPattern.FindAllStringSubmatch(text, -1) {
		switch {
		case match[1] != "secret":
			keys = append(keys, match[1])
		case match[2] == "": // The key is not plain base64, but for example a YAML anchor or block.
			return nil
		default:
			keys = append(keys, encryptionDigest(match[2]))
		}
	}
	return keys
}

// CompareEncryption compares this machine's EncryptionConfiguration with the cluster's. It fails if the local API
// server certainly would not start, or if one API server could not read another's data. Other differences cause only a
// warning, because the files differ during a key rotation.
func CompareEncryption(theirs rendezvous.Encryption) (warning string, err error) {
	if theirs.Unknown != "" {
		return "encryption at rest is not compared with the cluster's, whose control plane says: " + theirs.Unknown, nil
	}
	if theirs.File == "" {
		return "", nil
	}
	const wayOut = "copy that file from a control plane that runs, and write it into the spec too"
	ours, err := describeEncryption(theirs.File)
	switch {
	case err != nil:
		return "", fmt.Errorf("the cluster's API servers need their encryption-provider-config: %w; %s", err, wayOut)
	case ours.Digest == theirs.Digest:
		return "", nil
	case lacksWriteKey(ours.Keys, theirs.Keys), lacksWriteKey(theirs.Keys, ours.Keys):
		return "", fmt.Errorf("%s (encryption-provider-config) has other keys than on the cluster's control planes, so they could "+
			"not read each other's Secrets; %s", theirs.File, wayOut)
	}
	return fmt.Sprintf("%s (encryption-provider-config) differs from that of the cluster's control planes; unless you are rotating "+
		"its keys, %s", theirs.File, wayOut), nil
}

func lacksWriteKey(reader, writer []string) bool {
	return len(reader) > 0 && len(writer) > 0 && !slices.Contains(reader, writer[0])
}
