package rendezvous

import (
	"encoding/json"
	"strings"
	"time"
)

const (
	// RunAnnotation is set on the Lease OperationLeaseName, and has the Run that holds the Lease.
	RunAnnotation = "muster-run"
	// LastRunName is the ConfigMap in kube-system that tells how the last runs have ended. LastRunKey has the last Run
	// that was not refused, and RefusedRunKey has a refused Run that came after it. The rendezvous reports both, so
	// that a read-only credential sees them too.
	LastRunName   = "muster-last-run"
	LastRunKey    = "run"
	RefusedRunKey = "refused"
)

// Run describes one run of gen apply or gen remove. It is stored as JSON.
type Run struct {
	// Command is the command with its most important flags. By is USER@HOST.
	Command string    `json:"command"`
	By      string    `json:"by"`
	Started time.Time `json:"started"`
	// Ended is zero while the run works, and stays so if gen is killed.
	Ended time.Time `json:"ended,omitzero"`
	// Failure is the first line of the run's error. It is empty after a success.
	Failure string `json:"failure,omitempty"`
}

// ParseRun returns the Run in a stored text. found is false if the text is empty or damaged; the next run replaces it.
func ParseRun(text string) (r Run, found bool) {
	err := json.Unmarshal([]byte(text), &r)
	return r, err == nil
}

// Encode returns the text that ParseRun reads.
func (r Run) Encode() string {
	text, _ := json.Marshal(r) // strings and the current time always encode
	return string(text)
}

// IsEndOf reports whether r records that the holder of the Lease has ended. A run leaves its Lease to expire if a
// control plane is still busy.
func (r Run) IsEndOf(holder Run) bool { return !r.Ended.IsZero() && r.Started.Equal(holder.Started) }

func (r Run) String() string {
	return r.Command + ", started by " + r.By + " at " + r.Started.UTC().Format("2006-01-02 15:04:05 UTC")
}

// RunUserPrefix begins the Kubernetes user name of each run, under which the run also holds the Lease.
const RunUserPrefix = "gen-apply-"

// ParseLeaseHolder returns the Run that holds the Lease OperationLeaseName. found is false for a certificate renewal,
// and for a run of an earlier release.
func ParseLeaseHolder(holderIdentity string, annotations map[string]string) (r Run, found bool) {
	if !strings.HasPrefix(holderIdentity, RunUserPrefix) {
		return Run{}, false
	}
	return ParseRun(annotations[RunAnnotation])
}
