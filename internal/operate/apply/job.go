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

// applyJob is a job that applies differences to one machine.
type applyJob struct {
	*session.Job
	*comparedMachine
	// record and disk describe the machine's record and files as they will be after the job.
	record, disk change.Record
	// keepsRecord is true if the job must not write the machine's record, which may have been inferred from the spec.
	keepsRecord bool
}

// jobBuilder builds jobs from differences. It never sends a job, so the planners can also use it to inspect the jobs.
type jobBuilder struct {
	*runRequest
	*clusterWideState
}

func (b *jobBuilder) newJob(m *comparedMachine, steps ...templates.JobStep) *applyJob {
	j := &applyJob{Job: b.jobMaker.New(m.Node, steps...), comparedMachine: m, keepsRecord: b.NoSpec}
	j.Add("manager", m.packageManager())
	j.record = maps.Clone(m.LastApplied)
	j.disk = maps.Clone(m.OnDisk)
	return j
}

// addDifferences adds differences to the job, together with the steps that apply them.
func (j *applyJob) addDifferences(differences []change.Difference) {
	for _, d := range differences {
		j.record[d.Key] = d.New
		j.Steps = append(j.Steps, d.Steps...)
		if path.IsAbs(d.Key) {
			j.addPlannedFile(d)
		}
		if d.Name == "firewall" && j.Firewall().InstallsNft() {
			j.Steps = append(j.Steps, templates.StepPackages)
		}
		if j.IsReadByKubelet(d.Key) {
			j.Steps = append(j.Steps, templates.StepKubelet, templates.StepConfirm)
		}
	}
	j.record.UpdateFirewallFacts(j.Desired)
}

func (j *applyJob) addPlannedFile(d change.Difference) {
	if d.ChangesTrustStore() { // this also applies to the download job, which installs the file only temporarily
		j.Steps = append(j.Steps, templates.StepTrust)
	}
	f, carried := j.Files[d.Key]
	isGiven := j.LastApplied[d.Key] != "" // an earlier job of this run may already have applied the difference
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

// addFileWrite makes the job write a file, with the mode and owner in the record value. With an empty source, the job
// restores the OS's original file, or deletes the file if there was none.
func (j *applyJob) addFileWrite(file, value, source string) {
	j.Steps = append(j.Steps, templates.StepFiles)
	j.Add("file_paths", file)
	j.Add("file_sources", source)
	j.Add("file_modes", change.ParseFileMetadata(value).Mode)
	j.Add("file_owners", change.ParseFileMetadata(value).Owner)
	j.Add("file_seen", change.ParseFileMetadata(j.OnDisk[file]).Digest)
	j.disk[file] = value
}

// finalize adds the machine's new record to the job, and returns the machine's settings that the job's scripts need.
func (j *applyJob) finalize() session.MachineSetup {
	if !j.keepsRecord {
		j.Contents["record"] = j.record.Bytes()
	}
	return session.MachineSetup{PackageManager: j.packageManager(), Runtime: j.Plan.Runtime.Service, Conf: j.NextNodeConf()}
}
