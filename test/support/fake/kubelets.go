package fake

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"muster/internal/operate/kubeapi"
)

// LogAPI is a Cluster that also has Secrets, events, and the log query of its kubelets. Set its fields before Connect.
// The log query follows pkg/kubelet/kubelet_server_journal.go of Kubernetes 1.33, which Apply_SickMachine runs.
type LogAPI struct {
	*Cluster
	// Journal is the journal of every machine, oldest first.
	Journal []JournalLine
	// Lists has the items at a path, such as /api/v1/secrets. A nil list is an error.
	Lists map[string][]kubeapi.Object
	// Kubelets has the machines whose kubelets are "off", "refusing", "disabled" or "without handler".
	Kubelets map[string]string
	// Latency is the duration of each request to a kubelet.
	Latency time.Duration
	// LogBytes counts the bytes of all journals that were sent.
	LogBytes atomic.Int64
}

// JournalLine is a message in a machine's journal. Boot is 0 for the current boot, and -1 for the one before.
type JournalLine struct {
	Boot             int
	Time             time.Time
	Service, Message string
}

// NewLogAPI returns a LogAPI without Secrets and events.
func NewLogAPI(c *Cluster) *LogAPI {
	return &LogAPI{Cluster: c, Lists: map[string][]kubeapi.Object{"/api/v1/secrets": {}, "/api/v1/events": {}},
		Kubelets: map[string]string{}}
}

// Connect returns a client of the API.
func (a *LogAPI) Connect(ctx context.Context) (*kubeapi.Client, error) {
	return kubeapi.New(ctx, func(context.Context) (kubeapi.ClientConfig, error) {
		return kubeapi.ClientConfig{Servers: []string{"fake.invalid"}, InProcess: a}, nil
	}, 0, 0)
}

// RoundTrip answers without a connection.
func (a *LogAPI) RoundTrip(request *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	node, isLogQuery := strings.CutSuffix(strings.TrimPrefix(request.URL.Path, "/api/v1/nodes/"), "/proxy/logs/")
	switch items, isList := a.Lists[request.URL.Path]; {
	case isList && items == nil:
		http.Error(w, `{"status": "Failure", "message": "cannot decrypt"}`, http.StatusInternalServerError)
	case isList:
		Must(a.T, json.NewEncoder(w).Encode(page(request, items)))
	case !isLogQuery:
		return a.Cluster.RoundTrip(request)
	case a.Kubelets[node] == "off":
		<-request.Context().Done()
		return nil, request.Context().Err()
	default:
		time.Sleep(a.Latency)
		a.serveLogs(w, request, node)
	}
	return w.Result(), nil
}

func (a *LogAPI) serveLogs(w *httptest.ResponseRecorder, request *http.Request, node string) {
	query := request.URL.Query()
	services := query["query"]
	tail, _ := strconv.Atoi(query.Get("tailLines")) // both are optional
	boot, _ := strconv.Atoi(query.Get("boot"))
	switch {
	case a.Kubelets[node] == "refusing":
		http.Error(w, `{"status": "Failure", "message": "dial tcp: connection refused"}`, http.StatusServiceUnavailable)
	case a.Kubelets[node] == "without handler":
		http.Error(w, "logs endpoint is disabled.", http.StatusMethodNotAllowed)
	case a.Kubelets[node] == "disabled":
		fmt.Fprint(w, "<pre>\n<a href=\"pods/\">pods/</a>\n</pre>\n")
	case slices.Equal(services, []string{""}):
		http.Error(w, "query cannot be empty", http.StatusBadRequest)
	case len(services) > 4 || tail > 100000:
		http.Error(w, "too many", http.StatusNotAcceptable)
	default:
		var known, unknown []string
		for _, service := range services {
			if slices.ContainsFunc(a.Journal, func(l JournalLine) bool { return l.Service == service }) {
				known = append(known, service)
			} else {
				unknown = append(unknown, service)
			}
		}
		if len(known) > 0 {
			fmt.Fprint(w, a.journalctl(node, known, boot, tail))
		}
		if len(unknown) > 0 {
			fmt.Fprintf(w, "\noptions present and query resolved to log files for %v\ntry without specifying options\n", unknown)
		}
		a.LogBytes.Add(int64(w.Body.Len()))
	}
}

func (a *LogAPI) journalctl(node string, services []string, boot, tail int) string {
	if boot < a.Journal[0].Boot {
		return fmt.Sprintf("Data from the specified boot (%d) is not available: No such boot ID in journal\n", boot)
	}
	var lines []string
	for _, l := range slices.Backward(a.Journal) {
		if l.Boot == boot && slices.Contains(services, l.Service) && len(lines) < tail {
			prefix := l.Time.UTC().Format("Jan 02 15:04:05.000000 ") + node + " " + l.Service + "[7]: "
			lines = append(lines, prefix+strings.ReplaceAll(l.Message, "\n", "\n"+strings.Repeat(" ", len(prefix)))+"\n")
		}
	}
	if len(lines) == 0 {
		return "-- No entries --\n"
	}
	slices.Reverse(lines)
	return strings.Join(lines, "")
}
