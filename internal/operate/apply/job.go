package apply

import (
	"fmt"
	"maps"
	"path"

	"muster/internal/operate/apply/change"
	"muster/internal/operate/session"
	"muster/templates"
)

const stagingDir = "/var/lib/muster/apply/staged"

// applyJob changes a machine that was compared with its plan.
type applyJob struct {
	*session.Job
	*comparedMachine
	// record and disk are the machine's record and files after the job.
	record, disk change.Record
}

// jobBuilder turns differences into jobs. It sends none, so that the plan can look at them too.
type jobBuilder struct {
	*runRequest
	*clusterWideState
}

func (b *jobBuilder) newJob(m *comparedMachine, steps ...templates.JobStep) *applyJob {
	j := &applyJob{Job: b.jobMaker.New(m.Node, steps...), comparedMachine: m}
	j.Add("manager", m.packageManager())
	j.record = maps.Clone(m.LastApplied)
	j.disk = maps.Clone(m.OnDisk)
	return j
}

// addDifferences puts differences into the job, with the steps that they need.
func (j *applyJob) addDifferences(differences []change.Difference) {
	for _, d := range differences {
		j.record[d.Key] = d.New
		j.Steps = append(j.Steps, d.Steps...)
		if path.IsAbs(d.Key) {
			j.addPlannedFile(d)
		}
		if j.IsReadByKubelet(d.Key) {
			j.Steps = append(j.Steps, templates.StepKubelet, templates.StepConfirm)
		}
	}
}

func (j *applyJob) addPlannedFile(d change.Difference) {
	if d.ChangesTrustStore() { // also in the job that only borrows the file for its downloads
		j.Steps = append(j.Steps, templates.StepTrust)
	}
	f, carried := j.Files[d.Key]
	isGiven := j.LastApplied[d.Key] != "" // an earlier job of this run may have had the same difference
	if d.New != "" && !isGiven {
		j.Add("new_files", d.Key)
	}
	switch {
	case d.New == "" && !isGiven:
	case d.New == "":
		j.addFileWrite(d.Key, "", "")
	case j.LinkTarget(d.Key) != "":
		j.addFileWrite(d.Key, d.New, j.attachFile([]byte(j.LinkTarget(d.Key)+"\n")))
	case carried:
		j.addFileWrite(d.Key, d.New, j.attachFile(f.Contents))
	default:
		j.addFileWrite(d.Key, d.New, "staged/"+change.ParseFileMetadata(d.New).Digest)
	}
}

func (j *applyJob) attachFile(contents []byte) (source string) {
	name := fmt.Sprint("files/", len(j.Contents))
	j.Contents[name] = contents
	return "job/" + name
}

// addFileWrite gives a file the value of a record. Without a source the path gets back what the system had there.
func (j *applyJob) addFileWrite(file, value, source string) {
	j.Steps = append(j.Steps, templates.StepFiles)
	j.Add("file_paths", file)
	j.Add("file_sources", source)
	j.Add("file_modes", change.ParseFileMetadata(value).Mode)
	j.Add("file_owners", change.ParseFileMetadata(value).Owner)
	j.Add("file_seen", change.ParseFileMetadata(j.OnDisk[file]).Digest)
	j.disk[file] = value
}

// finalize adds the record, and returns what the job has to know of its machine.
func (j *applyJob) finalize() session.MachineSetup {
	j.Contents["record"] = j.record.Bytes()
	return session.MachineSetup{Manager: j.packageManager(), Runtime: j.Plan.Runtime.Service, Conf: j.NextNodeConf()}
}
