package apply

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"muster/internal/base/terminal"
	"muster/internal/generate/redact"
	"muster/internal/operate/apply/change"
	"muster/templates"
)

const (
	jobFolder    = "/var/lib/muster/apply/job"
	stagedFolder = "/var/lib/muster/apply/staged"
)

// jobUnit is enabled only while a job is unfinished. Its start counts as done after mend, so a job can restart the units
// that it comes before. job_state may start it just after the job has ended, and without the condition it would then
// fail and restart for ever.
// It cannot be stopped, because the next boot would put its old files over all later work.
const jobUnit = `[Unit]
Description=Muster: a job of gen apply
Before=muster-modules.service %s kubelet.service
RequiresMountsFor=/var/lib/muster /var/lib/kubelet
ConditionPathExists=` + jobFolder + `/apply.sh
RefuseManualStop=yes

[Service]
ExecStartPre=-/bin/bash ` + jobFolder + `/apply.sh mend
ExecStart=/bin/bash ` + jobFolder + `/apply.sh run
Restart=on-failure
RestartSec=10
LimitCORE=0

[Install]
WantedBy=multi-user.target
`

// job is what a machine does, or undoes, as a whole. templates/scripts/apply.sh runs it.
type job struct {
	*machine
	id    string
	steps []templates.JobStep
	// variables are the arrays of job.conf. Bash reads an array of one item like a string.
	variables map[string][]string
	// contents are further files in jobFolder.
	contents map[string][]byte
	// record and disk are the machine's record and files after the job.
	record, disk change.Record
}

// newJob returns a job that changes a machine which was compared with its plan.
func (r *run) newJob(m *machine, steps ...templates.JobStep) *job {
	j := r.bareJob(m, steps...)
	j.add("manager", m.manager())
	j.record = maps.Clone(m.LastApplied)
	j.disk = maps.Clone(m.OnDisk)
	return j
}

func (r *run) bareJob(m *machine, steps ...templates.JobStep) *job {
	j := &job{machine: m, id: randomName(), steps: steps, contents: map[string][]byte{}}
	j.variables = map[string][]string{
		"id": {j.id}, "node": {m.name}, "version": {r.version.String()},
		"rendezvous_port": {fmt.Sprint(r.Spec.Cluster.Spec.Rendezvous.Port.V)},
		"WAIT":            {fmt.Sprint(int(r.Timeout.Seconds()))}, "POLL": {fmt.Sprint(r.Pause.Seconds())},
		// The first boot's steps install only what a job names.
		"PACKAGES_BASE": nil, "PACKAGES_RUNTIME": nil, "PACKAGES_KUBERNETES": nil, "PACKAGES_EXTRA": nil,
		"BINARY_PATHS": nil, "BINARY_EXTRACT": nil, "BINARY_URLS": nil, "BINARY_DIGESTS": nil,
	}
	return j
}

func (j *job) add(variable string, items ...string) {
	j.variables[variable] = append(j.variables[variable], items...)
}

// take puts differences into the job, with the steps that they need.
func (j *job) take(differences []change.Difference) {
	for _, d := range differences {
		j.record[d.Key] = d.Is
		j.steps = append(j.steps, d.Steps...)
		if path.IsAbs(d.Key) {
			j.writePlanned(d)
		}
		if j.KubeletReads(d.Key) {
			j.steps = append(j.steps, templates.StepKubelet, templates.StepConfirm)
		}
	}
}

func (j *job) writePlanned(d change.Difference) {
	if d.ChangesTrust() { // also in the job that only borrows the file for its downloads
		j.steps = append(j.steps, templates.StepTrust)
	}
	f, carried := j.Files[d.Key]
	isGiven := j.LastApplied[d.Key] != "" // an earlier job of this run may have had the same difference
	if d.Is != "" && !isGiven {
		j.add("new_files", d.Key)
	}
	switch {
	case d.Is == "" && !isGiven:
	case d.Is == "":
		j.write(d.Key, "", "")
	case j.LinkTarget(d.Key) != "":
		j.write(d.Key, d.Is, j.carry([]byte(j.LinkTarget(d.Key)+"\n")))
	case carried:
		j.write(d.Key, d.Is, j.carry(f.Contents))
	default:
		j.write(d.Key, d.Is, "staged/"+change.Describe(d.Is).Digest)
	}
}

func (j *job) carry(contents []byte) (source string) {
	name := fmt.Sprint("files/", len(j.contents))
	j.contents[name] = contents
	return "job/" + name
}

// write gives a file the value of a record. Without a source the path gets back what the system had there.
func (j *job) write(file, value, source string) {
	j.steps = append(j.steps, templates.StepFiles)
	j.add("file_paths", file)
	j.add("file_sources", source)
	j.add("file_modes", change.Describe(value).Mode)
	j.add("file_owners", change.Describe(value).Owner)
	j.add("file_seen", change.Describe(j.OnDisk[file]).Digest)
	j.disk[file] = value
}

// assignments returns variables as arrays of bash.
func assignments(variables map[string][]string) (text string) {
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		text += name + "=" + change.Array(variables[name]) + "\n"
	}
	return text
}

// archive returns the job's folder as a tar.gz.
func (j *job) archive() ([]byte, error) {
	j.contents["record"] = j.record.Bytes()
	return j.pack(j.manager(), j.Plan.Runtime.Service, j.NewConf())
}

// pack gets the machine's package manager, the service of its runtime, and the node.conf for the steps.
func (j *job) pack(manager, runtime string, conf []byte) ([]byte, error) {
	script, err := templates.ApplyScript(manager)
	if err != nil {
		return nil, err
	}
	for _, s := range templates.ApplySteps {
		if slices.Contains(j.steps, s) {
			j.add("steps", s.Phase+"_"+s.Name)
		}
	}
	for _, s := range j.steps {
		if !slices.Contains(templates.ApplySteps, s) {
			return nil, fmt.Errorf("a fault of gen: no job has the step %s", s.ID())
		}
	}
	for name := range j.variables {
		if !templates.IsJobVariable(name) {
			return nil, fmt.Errorf("a fault of gen: no script of a job reads the variable %s", name)
		}
	}
	files := map[string][]byte{"apply.sh": script, "node.conf": conf, "muster-apply.service": fmt.Appendf(nil, jobUnit, runtime)}
	maps.Copy(files, j.contents)
	files["job.conf"] = []byte(assignments(j.variables))
	var packed bytes.Buffer
	compressor, err := gzip.NewWriterLevel(&packed, gzip.BestSpeed)
	if err != nil {
		return nil, err
	}
	writer := tar.NewWriter(compressor)
	for name, contents := range files {
		if err := writer.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(contents))}); err != nil {
			return nil, err
		}
		if _, err := writer.Write(contents); err != nil {
			return nil, err
		}
	}
	err = errors.Join(writer.Close(), compressor.Close())
	return packed.Bytes(), err
}

func (r *run) runJob(ctx context.Context, j *job) error {
	archive, err := j.archive()
	if err != nil {
		return err
	}
	if err := r.send(ctx, j, archive); err != nil {
		return err
	}
	if j.variables["restore_files"] == nil {
		j.LastApplied = j.record
		j.OnDisk = j.disk
	}
	return nil
}

// send starts a job, and follows it.
func (r *run) send(ctx context.Context, j *job, archive []byte) error {
	if _, err := r.holds(ctx); err != nil {
		return err
	}
	if _, err := r.call(ctx, j.machine, r.Timeout, fmt.Sprint("start_job ", j.id, " ", len(archive)), archive); err != nil {
		return err
	}
	return r.follow(ctx, j.machine, own)
}

// jobFailure is a job that has ended without its change.
type jobFailure struct {
	// outcome is "undone" if the machine is healthy again, and "failed" if it is not.
	outcome, step, log string
	// lasts is true if a step without an undo has begun.
	lasts bool
}

func (f *jobFailure) verdict() string {
	text := "the step " + f.step + " failed"
	switch {
	case f.outcome == "failed":
		return text + "; the machine has its old files again, but is not healthy: see journalctl -u muster-apply there"
	case f.step == "download":
		return text + ", so no machine was changed"
	case f.outcome == "undone" && !f.lasts:
		return text + ", and the machine has undone the change"
	}
	return text
}

func (f *jobFailure) Error() string {
	text := f.verdict()
	for line := range strings.Lines(redact.Text(f.log)) {
		line = strings.TrimSpace(line)
		text += "\n  | " + terminal.Masked(line[strings.LastIndex(line, "\r")+1:]) // dpkg overwrites its line
	}
	return text
}

// saveRecords writes down what the plan has found out, before the files change from which it did.
func (r *run) saveRecords(ctx context.Context) error {
	if err := r.saveCluster(ctx); err != nil {
		return err
	}
	return r.counted(func(ctx context.Context, m *machine) error {
		if m.KeepsMarks {
			return r.giveMarks(ctx, m, nil)
		}
		return r.saveRecord(ctx, m)
	})(ctx, where(r.machines, func(m *machine) bool { return m.Adopted || len(m.Kept) > 0 }))
}

func (r *run) saveRecord(ctx context.Context, m *machine) error {
	text := m.LastApplied.Bytes()
	_, err := r.call(ctx, m, r.Timeout, fmt.Sprint("save_record ", len(text)), text)
	return err
}
