package session

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"muster/internal/kube"
	"muster/internal/spec"
	"muster/templates"
)

// JobDir is the directory on a machine that holds the current job.
const JobDir = "/var/lib/muster/apply/job"

// jobUnit is the systemd unit that runs a job. It is enabled only while a job is unfinished.
//
// The unit counts as started once "apply.sh mend" has finished, so a job can restart the units that are ordered after
// it. The shell function job_state may start the unit just after the job has ended. Without ConditionPathExists, the
// unit would then fail and restart forever. The unit refuses a manual stop, because the next boot would restore the
// job's old files over all later changes.
const jobUnit = `[Unit]
Description=Muster: a job of gen apply
Before=muster-modules.service %s kubelet.service
RequiresMountsFor=/var/lib/muster /var/lib/kubelet
ConditionPathExists=` + JobDir + `/apply.sh
RefuseManualStop=yes

[Service]
ExecStartPre=-/bin/bash ` + JobDir + `/apply.sh mend
ExecStart=/bin/bash ` + JobDir + `/apply.sh run
Restart=on-failure
RestartSec=10
LimitCORE=0

[Install]
WantedBy=multi-user.target
`

// Job is a list of steps that a machine either completes or rolls back as a whole. templates/scripts/apply.sh runs the
// job.
type Job struct {
	ID    string
	Steps []templates.JobStep
	// Variables are written to job.conf as bash arrays. Scripts can read an array with one item like a string.
	Variables map[string][]string
	// Contents holds additional files for JobDir, by name.
	Contents map[string][]byte
	// Check returns nil if the machine may keep its change. A job with templates.StepConfirm must set Check.
	Check func(context.Context) error
	// Until optionally names a step that waits for an action of the caller. Send returns when that step begins.
	Until templates.JobStep
	node  *Node
}

// MachineSetup holds the machine-specific settings that a job needs.
type MachineSetup struct {
	// PackageManager names the package manager. Runtime is the systemd service of the container runtime.
	PackageManager, Runtime string
	// Conf is the node.conf for the steps.
	Conf []byte
}

// JobFactory creates jobs with the settings that all jobs of a run share.
type JobFactory struct {
	version               kube.Version
	rendezvousPort        int
	timeout, pollInterval time.Duration
}

// NewJobFactory returns a JobFactory. It needs no Session, so that jobs can be inspected while planning.
func NewJobFactory(config Config, cluster *spec.Cluster, version kube.Version) JobFactory {
	return JobFactory{version, cluster.Spec.Rendezvous.Port.V, config.Timeout, config.PollInterval}
}

// New returns a job with the given steps and the common variables.
func (k JobFactory) New(n *Node, steps ...templates.JobStep) *Job {
	j := &Job{node: n, ID: randomName(), Steps: steps, Contents: map[string][]byte{}}
	j.Variables = map[string][]string{
		"id": {j.ID}, "node": {n.Name}, "version": {k.version.String()},
		"rendezvous_port": {fmt.Sprint(k.rendezvousPort)},
		"WAIT":            {fmt.Sprint(int(k.timeout.Seconds()))}, "POLL": {fmt.Sprint(k.pollInterval.Seconds())},
		// These lists start empty, so that the steps shared with the first boot install only what the job adds.
		"PACKAGES_BASE": nil, "PACKAGES_RUNTIME": nil, "PACKAGES_KUBERNETES": nil, "PACKAGES_EXTRA": nil,
		"BINARY_PATHS": nil, "BINARY_EXTRACT": nil, "BINARY_URLS": nil, "BINARY_DIGESTS": nil,
	}
	return j
}

// Add appends items to one of the job's array variables.
func (j *Job) Add(variable string, items ...string) {
	j.Variables[variable] = append(j.Variables[variable], items...)
}

// Pack returns the contents of the job's directory as a tar.gz archive.
func (j *Job) Pack(on MachineSetup) ([]byte, error) {
	script, err := packApplyScript(on.PackageManager)
	if err != nil {
		return nil, err
	}
	for _, s := range templates.ApplySteps {
		if slices.Contains(j.Steps, s) {
			j.Add("steps", s.Phase+"_"+s.Name)
		}
	}
	for _, s := range j.Steps {
		if !slices.Contains(templates.ApplySteps, s) {
			return nil, fmt.Errorf("a bug in gen: no job has the step %s", s.ID())
		}
	}
	for name := range j.Variables {
		if !templates.IsJobVariable(name) {
			return nil, fmt.Errorf("a bug in gen: no script of a job reads the variable %s", name)
		}
	}
	files := map[string][]byte{"node.conf": on.Conf, "muster-apply.service": fmt.Appendf(nil, jobUnit, on.Runtime)}
	maps.Copy(files, j.Contents)
	files["job.conf"] = []byte(FormatBashArrays(j.Variables))
	rest, err := packTarGzipPart(files, (*tar.Writer).Close)
	return slices.Concat(script, rest), err
}

// Send starts a job on its machine, and prints its steps until the job ends or reaches Job.Until.
func (s *Session) Send(ctx context.Context, j *Job, on MachineSetup) error {
	if j.Check == nil && slices.Contains(j.Steps, templates.StepConfirm) {
		return errors.New("a bug in gen: the job waits for a confirmation, and has no check")
	}
	archive, err := j.Pack(on)
	if err != nil {
		return err
	}
	if err := s.CheckLease(ctx); err != nil {
		return err
	}
	if _, err := s.Call(ctx, j.node, s.Timeout, fmt.Sprint("start_job ", j.ID, " ", len(archive)), archive); err != nil {
		return err
	}
	return s.followJob(ctx, j.node, j)
}
