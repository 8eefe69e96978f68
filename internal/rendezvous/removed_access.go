package rendezvous

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"strings"
)

// AppliedRecordName is the name of the ConfigMap in kube-system with the cluster's record of gen apply, and of the
// Secret with the Salt of that record. RemovedAccessKey is the ConfigMap's key with the marks of removed access.
const (
	AppliedRecordName = "muster-applied"
	RemovedAccessKey  = "removed-access"
)

// AllMachines is the scope of a removal after which the spec grants the access nowhere. The scope of any other removal
// is nodes/NAME or pools/NAME.
const AllMachines = "*"

// Salt is the HMAC key of the digests that gen apply stores. Clusters keep these digests, so later releases must
// compute the same values.
type Salt []byte

// Digest returns the salted digest of texts of one kind.
func (s Salt) Digest(kind string, texts ...string) string {
	mac := hmac.New(sha256.New, s)
	fmt.Fprintf(mac, "%s %q", kind, texts)
	return fmt.Sprintf("%.12x", mac.Sum(nil))
}

// Mark identifies one value of a subject, as SUBJECT:VALUE.
func (s Salt) Mark(subject, value string) string {
	return s.Digest("part", subject)[:10] + ":" + s.Digest("value", subject, value)[:10]
}

// AccessMark identifies the removal of an access in a scope. An empty variant stands for all variants.
func (s Salt) AccessMark(scope, name, variant string) string {
	return s.Mark("access "+scope+" "+name, variant)
}

// MarksAgainst returns the marks of which each shows an access as removed from a node or pool.
func (s Salt) MarksAgainst(scope, name, variant string) []string {
	return []string{s.AccessMark(AllMachines, name, variant), s.AccessMark(AllMachines, name, ""),
		s.AccessMark(scope, name, variant), s.AccessMark(scope, name, "")}
}

// RemovedAccess is the cluster's record of the SSH keys, passwords, groups and sudo rules that gen apply has removed.
type RemovedAccess struct {
	Salt Salt
	// Text is the value of RemovedAccessKey. It is searched and not parsed, so that the binary needs no YAML library.
	Text string
}

// Filter returns the lines of a list whose access was removed from the caller's node or pool. A line is NAME VARIANT.
func (r RemovedAccess) Filter(id Identity, list string) []byte {
	scope := "nodes/" + id.Name
	if id.Pool != nil {
		scope = "pools/" + id.Name
	}
	removed := []byte{}
	for line := range strings.Lines(list) {
		line = strings.TrimSuffix(line, "\n")
		name, variant, _ := strings.Cut(line, " ")
		for _, mark := range r.Salt.MarksAgainst(scope, name, variant) {
			if strings.Contains(r.Text, mark) {
				removed = fmt.Appendln(removed, line)
				break
			}
		}
	}
	return removed
}
