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

// JobDir is where a machine has its job.
const JobDir = "/var/lib/muster/apply/job"

// jobUnit is enabled only while a job is unfinished. Its start counts as done after mend, so a job can restart the units
// that it comes before. job_state may start it just after the job has ended, and without the condition it would then
// fail and restart for ever.
// It cannot be stopped, because the next boot would put its old files over all later work.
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

// Job is what a machine does, or undoes, as a whole. templates/scripts/apply.sh runs it.
type Job struct {
	ID    string
	Steps []templates.JobStep
	// Variables are the arrays of job.conf. Bash reads an array of one item like a string.
	Variables map[string][]string
	// Contents are further files in JobDir.
	Contents map[string][]byte
	// Check says whether the machine may keep its change. A job with templates.StepConfirm needs it.
	Check func(context.Context) error
	// Until is a step that waits for the operation. If it is set, Send returns when that step begins.
	Until templates.JobStep
	node  *Node
}

// MachineSetup is what a job has to know of its machine.
type MachineSetup struct {
	// PackageManager is the package manager, and Runtime the service of the container runtime.
	PackageManager, Runtime string
	// Conf is the node.conf for the steps.
	Conf []byte
}

// JobFactory has what all jobs of a run share.
type JobFactory struct {
	version               kube.Version
	rendezvousPort        int
	timeout, pollInterval time.Duration
}

// NewJobFactory needs no session, so that a plan can look at jobs.
func NewJobFactory(config Config, cluster *spec.Cluster, version kube.Version) JobFactory {
	return JobFactory{version, cluster.Spec.Rendezvous.Port.V, config.Timeout, config.PollInterval}
}

// New returns a job that has only what each job has.
func (k JobFactory) New(n *Node, steps ...templates.JobStep) *Job {
	j := &Job{node: n, ID: randomName(), Steps: steps, Contents: map[string][]byte{}}
	j.Variables = map[string][]string{
		"id": {j.ID}, "node": {n.Name}, "version": {k.version.String()},
		"rendezvous_port": {fmt.Sprint(k.rendezvousPort)},
		"WAIT":            {fmt.Sprint(int(k.timeout.Seconds()))}, "POLL": {fmt.Sprint(k.pollInterval.Seconds())},
		// The first boot's steps install only what a job names.
		"PACKAGES_BASE": nil, "PACKAGES_RUNTIME": nil, "PACKAGES_KUBERNETES": nil, "PACKAGES_EXTRA": nil,
		"BINARY_PATHS": nil, "BINARY_EXTRACT": nil, "BINARY_URLS": nil, "BINARY_DIGESTS": nil,
	}
	return j
}

// Add appends to a variable.
func (j *Job) Add(variable string, items ...string) {
	j.Variables[variable] = append(j.Variables[variable], items...)
}

// Pack returns the job's folder as a tar.gz.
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

// Send starts a job, and follows it.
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
