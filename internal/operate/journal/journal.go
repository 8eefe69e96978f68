// Package journal reads a machine's journal through the kubelet's log query. It needs no pod, so it works while the
// container runtime is down. Start reading at Read.
package journal

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"muster/internal/base/panics"
	"muster/internal/operate/kubeapi"
)

// Request selects the entries of a journal.
type Request struct {
	// Unit is a name from ParseUnit. If it is empty, the request is for the kubelet, the runtime and Muster's units.
	Unit string
	// Since is the time of the oldest entry, or the zero time.
	Since time.Time
	// Lines is the number of entries, from 1 to MaxLines. Without a Unit, it applies to the kubelet, to the runtime and
	// to Muster separately, because a kubelet without its runtime logs so much that it would hide the cause.
	Lines int
	// Now provides the year, which the kubelet's timestamps lack.
	Now time.Time
}

// defaultSources lists the services of the kubelet, of all container runtimes, and of Muster.
var defaultSources = [][]string{
	{"kubelet"},
	{"containerd", "crio", "docker", "cri-docker"},
	{"muster-prepare", "muster-bootstrap", "muster-verify", "muster-apply", "muster-rendezvous", "muster-backup",
		"muster-renew-certificates", "muster-firewall", "muster-modules", "muster-install", "muster-grow-root", "muster-nics"},
}

var (
	servicePattern   = regexp.MustCompile(`^[\w.:@-]{1,240}$`)
	otherUnitPattern = regexp.MustCompile(`\.(timer|socket|mount|automount|swap|target|path|slice|scope|device)$`)
)

// ParseUnit returns a service's name as the kubelet expects it, which is without the suffix.
func ParseUnit(unit string) (string, error) {
	name := strings.TrimSuffix(unit, ".service")
	if !servicePattern.MatchString(name) || otherUnitPattern.MatchString(unit) {
		return "", fmt.Errorf("the kubelet serves only the journals of services, and %q is none: use a name such as containerd", unit)
	}
	return name, nil
}

func (r Request) sources() [][]string {
	if r.Unit == "" {
		return defaultSources
	}
	return [][]string{{r.Unit}}
}

// ManualCommand returns the command that prints these entries on the machine itself.
func (r Request) ManualCommand() string {
	units := "-u kubelet -u containerd -u crio -u docker -u 'muster-*'"
	if r.Unit != "" {
		units = "-u " + r.Unit
	}
	command := "sudo journalctl " + units
	if !r.Since.IsZero() {
		command += " --since '" + r.Since.UTC().Format(time.DateTime) + " UTC'"
	}
	if r.Lines < MaxLines {
		command += " -n " + strconv.Itoa(r.Lines)
	}
	return command
}

// These errors mean that the machine does not serve its journal. The user needs the ManualCommand then.
var (
	ErrSilent   = errors.New("its kubelet is silent")
	ErrNoAnswer = errors.New("its kubelet does not answer")
	ErrTooOld   = errors.New("its kubelet is older than Kubernetes 1.30, and has no log query")
	ErrDisabled = errors.New("its kubelet has the log query disabled")
)

// Read returns the newest entries of a machine's journal, in the order of their time.
//
// It does not pass Since to the kubelet, which would read that time in the machine's time zone. It asks for each boot
// separately, because the kubelet passes --pager-end to journalctl, which may then show only the current boot.
func Read(ctx context.Context, api *kubeapi.Client, node kubeapi.Node, r Request) ([]Entry, error) {
	k := kubelet{api: api, node: node, request: r}
	if err := k.checkLogQuery(ctx); err != nil {
		return nil, err
	}
	bySource := make([][]Entry, len(r.sources()))
	for boot := 0; ; boot-- {
		pages, err := k.readBoot(ctx, boot)
		if err != nil {
			return nil, err
		}
		for _, p := range pages {
			bySource[p.source] = slices.Concat(p.entries, bySource[p.source])
		}
		found := slices.Concat(bySource...)
		bootExists := slices.ContainsFunc(pages, func(p page) bool { return p.bootExists })
		if !bootExists || len(found) >= r.Lines || slices.ContainsFunc(found, r.isTooOld) {
			break
		}
	}
	var all []Entry
	for _, entries := range bySource {
		entries = slices.DeleteFunc(entries, r.isTooOld)
		sortByTime(entries)
		all = append(all, entries[max(0, len(entries)-r.Lines):]...)
	}
	sortByTime(all)
	return all, nil
}

func (r Request) isTooOld(e Entry) bool { return e.Time.Before(r.Since) }

func sortByTime(entries []Entry) {
	slices.SortStableFunc(entries, func(a, b Entry) int { return a.Time.Compare(b.Time) })
}

// readBoot reads all sources of one boot in parallel. 0 is the current boot, and -1 the one before.
func (k kubelet) readBoot(ctx context.Context, boot int) ([]page, error) {
	var pages []page
	var queries [][]string
	for i, source := range k.request.sources() {
		for services := range slices.Chunk(source, maxServices) {
			pages = append(pages, page{source: i})
			queries = append(queries, services)
		}
	}
	group, ctx := errgroup.WithContext(ctx)
	for i, services := range queries {
		group.Go(func() (err error) {
			defer panics.Catch()
			pages[i].entries, pages[i].bootExists, err = k.readServices(ctx, services, boot)
			return err
		})
	}
	return pages, group.Wait()
}

// page is the answer to one query. source is an index into Request.sources.
type page struct {
	source     int
	entries    []Entry
	bootExists bool
}
