// Package report collects the state and the journals of a cluster into one archive that has no secrets. Start reading
// at Collect.
package report

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"muster/internal/base/panics"
	"muster/internal/generate/redact"
	"muster/internal/operate/journal"
	"muster/internal/operate/kubeapi"
)

// Request describes a report.
type Request struct {
	// Name is the directory that has the archive's files. Title is the first line of its summary.
	Name, Title string
	// Machines names the machines whose journals are wanted. If it is empty, those of all Nodes and SpecNodes are.
	Machines, SpecNodes []string
	Journal             journal.Request
	// Secrets lists the values to remove, in addition to those of the cluster's Secrets.
	Secrets []string
	// Status returns the text of gen status, which does not need the API.
	Status func(context.Context) string
	// Connect logs in to the API.
	Connect func(context.Context) (*kubeapi.Client, error)
	// Progress is called after each machine, by one goroutine at a time.
	Progress func(done, all int)
}

// Gap is a part of the report that could not be collected. Part is a machine's name, or a kind of data.
type Gap struct{ Part, Reason string }

// Report is a gzipped tar archive, and what it lacks.
type Report struct {
	Archive []byte
	Gaps    []Gap
}

const (
	// parallelMachines is the number of machines that are read at the same time.
	parallelMachines = 32
	// machineTimeout limits all queries of one machine.
	machineTimeout = time.Minute
)

// collector holds the state of Collect.
type collector struct {
	Request
	archive *archive
	// mu guards report.
	mu     sync.Mutex
	report Report
}

// Collect returns a report. A part that cannot be read becomes a Gap. It fails only if ctx is canceled, or if the
// request names an unknown machine.
func Collect(ctx context.Context, r Request) (Report, error) {
	status := make(chan string, 1)
	go func() {
		defer panics.Catch()
		status <- r.Status(ctx)
	}()
	c := &collector{Request: r, archive: newArchive(r.Name, r.Journal.Now, redact.NewLogFilter(r.Secrets))}
	if err := c.readAPI(ctx); err != nil {
		return Report{}, err
	}
	c.archive.add("status.txt", <-status)
	if ctx.Err() != nil {
		return Report{}, context.Cause(ctx)
	}
	slices.SortFunc(c.report.Gaps, func(a, b Gap) int { return strings.Compare(a.Part, b.Part) })
	c.archive.add("summary.txt", c.formatSummary())
	var err error
	c.report.Archive, err = c.archive.close()
	return c.report, err
}

func (c *collector) addGap(part string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.report.Gaps = append(c.report.Gaps, Gap{part, c.archive.clean(strings.Join(strings.Fields(err.Error()), " "))})
}

// readAPI adds everything that comes from the API.
func (c *collector) readAPI(ctx context.Context) error {
	const everything = "versions, conditions, events and journals"
	api, err := c.Connect(ctx)
	if err != nil {
		c.addGap(everything, err)
		return nil
	}
	nodes, err := kubeapi.List[kubeapi.Node](ctx, api, "/api/v1/nodes")
	if err != nil {
		c.addGap(everything, err)
		return nil
	}
	wanted, err := c.selectMachines(nodes)
	if err != nil {
		return err
	}
	secrets, secretsErr := readSecretValues(ctx, api, nodes)
	c.archive.filter = redact.NewLogFilter(slices.Concat(c.Secrets, secrets))
	c.archive.add("versions.txt", formatVersions(nodes))
	c.archive.add("conditions.txt", formatConditions(nodes))
	if secretsErr != nil {
		c.addGap("events and journals", fmt.Errorf("they cannot be searched for the values of the cluster's Secrets: %w", secretsErr))
		return nil
	}
	if events, err := readEvents(ctx, api); err != nil {
		c.addGap("events", err)
	} else {
		c.archive.add("events.txt", formatEvents(events))
	}
	c.readJournals(ctx, api, wanted)
	return nil
}

// selectMachines returns the Nodes whose journals are wanted. A node of the spec that has no Node becomes a Gap.
func (c *collector) selectMachines(nodes []kubeapi.Node) (wanted []kubeapi.Node, err error) {
	names := c.Machines
	if len(names) == 0 {
		names = append(journal.NodeNames(nodes), c.SpecNodes...)
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		node, err := journal.FindNode(nodes, c.SpecNodes, name)
		switch {
		case err == nil:
			wanted = append(wanted, node)
		case slices.Contains(c.SpecNodes, name):
			c.addGap(name, err)
		default:
			return nil, err
		}
	}
	return wanted, nil
}

func (c *collector) readJournals(ctx context.Context, api *kubeapi.Client, nodes []kubeapi.Node) {
	done := 0
	var group errgroup.Group
	group.SetLimit(parallelMachines)
	for _, node := range nodes {
		group.Go(func() error {
			defer panics.Catch()
			if err := c.readJournal(ctx, api, node); err != nil {
				c.addGap(node.Metadata.Name, err)
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			done++
			c.Progress(done, len(nodes))
			return nil
		})
	}
	_ = group.Wait() // failures are Gaps
}

func (c *collector) readJournal(ctx context.Context, api *kubeapi.Client, node kubeapi.Node) error {
	ctx, cancel := context.WithTimeoutCause(ctx, machineTimeout, fmt.Errorf("its journal was not read within %s", machineTimeout))
	defer cancel()
	entries, err := journal.Read(ctx, api, node, c.Journal)
	if err != nil {
		return err
	}
	c.archive.add("journals/"+node.Metadata.Name+".log", journal.Format(entries))
	return nil
}

func (c *collector) formatSummary() string {
	text := fmt.Sprintf("%s\nCollected at %s. All times are UTC, and %s stands for a removed value.\n", c.Title,
		formatTime(c.Journal.Now), redact.Mark)
	if len(c.report.Gaps) > 0 {
		text += "\nMissing:\n"
	}
	for _, gap := range c.report.Gaps {
		text += gap.Part + ": " + gap.Reason + "\n"
	}
	return text
}
