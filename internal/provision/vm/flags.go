package vm

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"muster/internal/spec"
)

// Sizes maps a node name or a role to a memory size, disk size or CPU count. The empty key applies to all machines.
type Sizes map[string]int

func (s Sizes) forMachine(m *Machine) int { return cmp.Or(s[m.Name], s[m.Role], s[""]) }

var (
	sizeFlagPattern  = regexp.MustCompile(`^(?:([^=]+)=)?([1-9][0-9]{0,5})(?i:([MG])i?B?)$`)
	countFlagPattern = regexp.MustCompile(`^(?:([^=]+)=)?([1-9][0-9]{0,2})()$`)
)

// ParseSizes parses the values of -memory and -disk, such as 4G and worker=1536M, into MiB.
func ParseSizes(words []string) (Sizes, error) { return parseSizeFlags(words, sizeFlagPattern, "4G") }

// ParseCounts parses the values of -cpus.
func ParseCounts(words []string) (Sizes, error) { return parseSizeFlags(words, countFlagPattern, "4") }

func parseSizeFlags(words []string, form *regexp.Regexp, example string) (Sizes, error) {
	sizes := Sizes{}
	for _, word := range words {
		found := form.FindStringSubmatch(word)
		if found == nil {
			return nil, fmt.Errorf("use %s, worker=%[1]s or NODE=%[1]s, not %q", example, word)
		}
		sizes[found[1]], _ = strconv.Atoi(found[2]) // the pattern matches only digits
		if strings.EqualFold(found[3], "G") {
			sizes[found[1]] <<= 10
		}
	}
	return sizes, nil
}

// checkNames returns an error if a key is neither a role nor a node of the spec.
func (s Sizes) checkNames(w *Request) error {
	for name := range s {
		if !slices.Contains([]string{"", spec.ControlPlane, "worker"}, name) && w.findNode(name) == nil {
			return fmt.Errorf("%q in -memory, -cpus or -disk is neither a node of the spec nor control-plane or worker", name)
		}
	}
	return nil
}

func (w *Request) findNode(name string) *requestedNode {
	if i := slices.IndexFunc(w.nodes, func(n requestedNode) bool { return n.Name == name }); i >= 0 {
		return &w.nodes[i]
	}
	return nil
}

func formatMiBAsGiB(n int) string {
	return strconv.FormatFloat(float64(n*10>>10)/10, 'f', -1, 64) + " GiB"
}

// PortForward forwards a port on 127.0.0.1 to a port of a node or an IP address. If To is empty, any node may be used.
type PortForward struct {
	Port, ToPort uint16
	To           string
}

func (f PortForward) String() string {
	return fmt.Sprintf("127.0.0.1:%d leads to port %d of %s", f.Port, f.ToPort, cmp.Or(f.To, "any node"))
}

var forwardFlagPattern = regexp.MustCompile(`^([1-9][0-9]*):(?:([^:]+):)?([1-9][0-9]*)$`)

// ParseForwards parses the values of -forward. The result is nil only if the flag was not given; "none" yields an
// empty slice.
func ParseForwards(words []string) (all []PortForward, err error) {
	if slices.Equal(words, []string{"none"}) {
		return []PortForward{}, nil
	}
	for _, word := range words {
		found := append(forwardFlagPattern.FindStringSubmatch(word), "", "", "", "")
		port, errPort := strconv.ParseUint(found[1], 10, 16)
		to, errTo := strconv.ParseUint(found[3], 10, 16)
		if errPort != nil || errTo != nil {
			return nil, fmt.Errorf("use 8080:30080 for a NodePort, 8080:NODE:80, 8080:ADDRESS:80 or none, not %q", word)
		}
		all = append(all, PortForward{uint16(port), uint16(to), found[2]})
	}
	return all, nil
}
