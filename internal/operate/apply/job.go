package apply

import (
	"fmt"
	"maps"
	"path"

	"muster/internal/operate/apply/change"
	"muster/internal/operate/session"
	"muster/templates"
)

const stagedFolder = "/var/lib/muster/apply/staged"

// job changes a machine that was compared with its plan.
type job struct {
	*session.Job
	*machine
	// record and disk are the machine's record and files after the job.
	record, disk change.Record
}

// jobBuilder turns differences into jobs. It sends none, so that the plan can look at them too.
type jobBuilder struct {
	*request
	*cluster
}

func (b *jobBuilder) newJob(m *machine, steps ...templates.JobStep) *job {
	j := &job{Job: b.jobMaker.New(m.Node, steps...), machine: m}
	j.Add("manager", m.manager())
	j.record = maps.Clone(m.LastApplied)
	j.disk = maps.Clone(m.OnDisk)
	return j
}

// take puts differences into the job, with the steps that they need.
func (j *job) take(differences []change.Difference) {
	for _, d := range differences {
		j.record[d.Key] = d.Is
		j.Steps = append(j.Steps, d.Steps...)
		if path.IsAbs(d.Key) {
			j.writePlanned(d)
		}
		if j.KubeletReads(d.Key) {
			j.Steps = append(j.Steps, templates.StepKubelet, templates.StepConfirm)
		}
	}
}

func (j *job) writePlanned(d change.Difference) {
	if d.ChangesTrust() { // also in the job that only borrows the file for its downloads
		j.Steps = append(j.Steps, templates.StepTrust)
	}
	f, carried := j.Files[d.Key]
	isGiven := j.LastApplied[d.Key] != "" // an earlier job of this run may have had the same difference
	if d.Is != "" && !isGiven {
		j.Add("new_files", d.Key)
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
	name := fmt.Sprint("files/", len(j.Contents))
	j.Contents[name] = contents
	return "job/" + name
}

// write gives a file the value of a record. Without a source the path gets back what the system had there.
func (j *job) write(file, value, source string) {
	j.Steps = append(j.Steps, templates.StepFiles)
	j.Add("file_paths", file)
	j.Add("file_sources", source)
	j.Add("file_modes", change.Describe(value).Mode)
	j.Add("file_owners", change.Describe(value).Owner)
	j.Add("file_seen", change.Describe(j.OnDisk[file]).Digest)
	j.disk[file] = value
}

// complete adds the record, and returns what the job has to know of its machine.
func (j *job) complete() session.MachineSetup {
	j.Contents["record"] = j.record.Bytes()
	return session.MachineSetup{Manager: j.manager(), Runtime: j.Plan.Runtime.Service, Conf: j.NewConf()}
}
