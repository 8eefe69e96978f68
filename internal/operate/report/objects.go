package report

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"muster/internal/generate/redact"
	"muster/internal/operate/kubeapi"
)

// readSecretValues returns the values of the cluster's Secrets, so that they can be removed from the report. It skips
// Helm's releases, which are large and compressed, and the values that name the Secret's namespace or a machine.
func readSecretValues(ctx context.Context, api *kubeapi.Client, nodes []kubeapi.Node) (values []string, err error) {
	public := map[string]bool{}
	for _, n := range nodes {
		public[n.Metadata.Name] = true
		for _, a := range n.Status.Addresses {
			public[a.Address] = true
		}
	}
	type secret struct {
		Metadata struct{ Namespace string }
		Data     map[string][]byte
	}
	for s, err := range kubeapi.Scan[secret](ctx, api, "/api/v1/secrets?fieldSelector=type%21%3Dhelm.sh%2Frelease.v1") {
		if err != nil {
			return nil, err
		}
		for key, data := range s.Data {
			if value := string(data); !public[value] && value != s.Metadata.Namespace {
				values = append(values, redact.LikelySecrets(key, value)...)
			}
		}
	}
	return values, nil
}

// event is the subset of a Kubernetes Event that the report shows.
type event struct {
	Metadata                 struct{ CreationTimestamp time.Time }
	InvolvedObject           struct{ Kind, Namespace, Name string }
	Type, Reason, Message    string
	Count                    int
	LastTimestamp, EventTime time.Time
	Series                   struct {
		Count            int
		LastObservedTime time.Time
	}
}

func (e event) lastSeen() time.Time {
	return slices.MaxFunc([]time.Time{e.Metadata.CreationTimestamp, e.LastTimestamp, e.EventTime, e.Series.LastObservedTime},
		time.Time.Compare)
}

// maxEvents is the number of recent events in a report.
const maxEvents = 10000

// readEvents returns the most recent events of all namespaces, oldest first.
func readEvents(ctx context.Context, api *kubeapi.Client) (events []event, err error) {
	for e, err := range kubeapi.Scan[event](ctx, api, "/api/v1/events?") {
		if err != nil {
			return nil, err
		}
		events = append(events, e)
	}
	slices.SortStableFunc(events, func(a, b event) int { return a.lastSeen().Compare(b.lastSeen()) })
	return events[max(0, len(events)-maxEvents):], nil
}

func formatEvents(events []event) string {
	var text strings.Builder
	for _, e := range events {
		o := e.InvolvedObject
		fmt.Fprintf(&text, "%s %s %s %s %s (x%d) %s\n", formatTime(e.lastSeen()), e.Type, e.Reason, o.Kind,
			strings.TrimPrefix(o.Namespace+"/"+o.Name, "/"), max(1, e.Count, e.Series.Count), indent(e.Message))
	}
	return text.String()
}

// indent indents the further lines of a message, as journalctl does.
func indent(message string) string {
	return strings.ReplaceAll(strings.TrimSpace(message), "\n", "\n    ")
}

func formatVersions(nodes []kubeapi.Node) string {
	rows := []string{"NODE\tKUBELET\tRUNTIME\tOS\tKERNEL\tARCHITECTURE"}
	for _, n := range nodes {
		info := n.Status.NodeInfo
		rows = append(rows, strings.Join([]string{n.Metadata.Name, info.KubeletVersion, info.ContainerRuntimeVersion, info.OSImage,
			info.KernelVersion, info.Architecture}, "\t"))
	}
	return formatTable(rows)
}

func formatConditions(nodes []kubeapi.Node) string {
	rows := []string{"NODE\tCONDITION\tSTATUS\tSINCE\tREASON\tMESSAGE"}
	for _, n := range nodes {
		for _, c := range n.Status.Conditions {
			rows = append(rows, strings.Join([]string{n.Metadata.Name, c.Type, c.Status, formatTime(c.LastTransitionTime), c.Reason,
				indent(c.Message)}, "\t"))
		}
	}
	return formatTable(rows)
}

func formatTable(rows []string) string {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, strings.Join(rows, "\n"))
	_ = table.Flush() // a strings.Builder never fails
	return text.String()
}

func formatTime(at time.Time) string { return at.UTC().Format(time.RFC3339) }
