package apply

import (
	"context"
	"errors"
	"fmt"

	"muster/internal/operate/apply/change"
	"muster/internal/operate/session"
	"muster/internal/plan"
	"muster/templates"
)

// Rotation moves a cluster to the secrets that the spec was rendered with.
type Rotation struct {
	// OldCA is the certificate of the old rendezvous CA. It is nil if the old secrets are lost.
	OldCA []byte
	// OldSalt is the Config.Salt of the old secrets, or nil.
	OldSalt []byte
	// OldIsEarlier is true if the old secrets were created before the new ones, so the flags are not swapped.
	OldIsEarlier bool
	Verifier
}

// Verifier calls the rendezvous of the control planes from this computer.
type Verifier interface {
	// Reachable returns the control planes that answer, whichever secrets they have.
	Reachable(ctx context.Context) []string
	// CheckRotated fails unless a control plane accepts the new secrets and rejects the old ones.
	CheckRotated(ctx context.Context, node string) error
	// CheckStore fails unless all of these control planes use one store, which has quorum.
	CheckStore(ctx context.Context, nodes []string) error
	// CheckBackup fails until a control plane has a scheduled backup for the new key.
	CheckBackup(ctx context.Context, node string) error
}

// replaces reports whether a control plane has the old secrets. If they are lost, the cluster's name has to be enough
// here, and the plan compares the IP address.
func (r *Rotation) replaces(w *change.DesiredState, seen change.Observed) bool {
	if r.OldCA != nil {
		return seen[plan.CAFile] == string(r.OldCA)
	}
	conf, err := change.ParseConf(seen[plan.ConfFile])
	return err == nil && conf.Text("CLUSTER") == w.Conf.Text("CLUSTER")
}

// owns reports whether a machine belongs to the spec's cluster.
func (r *request) owns(w *change.DesiredState, seen change.Observed) bool {
	return w.Owns(seen) || (r.rotation != nil && r.rotation.replaces(w, seen))
}

// Rotate is Run for a rotation. It applies nothing else, so that no other change of the spec can delay it.
func Rotate(ctx context.Context, config Config, rotation Rotation) (*session.Plan, error) {
	asked, err := newRequest(config)
	if err != nil {
		return nil, err
	}
	asked.rotation = &rotation
	if rotation.OldSalt != nil {
		asked.Salt = rotation.OldSalt
	}
	r := &rotator{request: asked, fingerprint: config.Spec.Input.Rendezvous.Secrets.Fingerprint()}
	shown, err := session.Run(ctx, config.Common, config.Spec.Cluster, func(ctx context.Context, s *session.Session) (session.Work, error) {
		r.Session = s
		err := r.writePlan(ctx)
		return session.Work{Plan: r.plan, Phases: r.phases}, err
	})
	if err != nil && r.stored.isRotating() {
		err = fmt.Errorf("%w\nThe rotation is unfinished, so the old secrets may still work. Keep both files, and run the same "+
			"command again", err)
	}
	return shown, err
}

// rotator is one run of Rotate.
type rotator struct {
	*session.Session
	*request
	// fingerprint is that of the new secrets.
	fingerprint string
	plan        *session.Plan
	// planes are the control planes that take part, and pending those that still need their job.
	planes, pending []*machine
	// down are the control planes that have failed since the rotation began.
	down session.Nodes
	// revokes is false if an earlier run has revoked the kubeconfigs, so that those issued since stay valid.
	revokes bool
}

func (r *rotator) phases() []session.Phase {
	return []session.Phase{
		session.NewPhase("records", r.revokes, r.recordStart),
		session.NewPhase("credentials", len(r.pending) > 0, func(ctx context.Context) error {
			return session.Sequentially(r.replaceCredentials)(ctx, r.pending)
		}),
		session.NewPhase("verify", true, r.verify),
		// Any earlier, the old secrets could create kubeconfigs and tokens again.
		session.NewPhase("revoke", r.revokes, r.revoke),
		session.NewPhase("store", true, r.awaitStore),
		session.NewPhase("scheduled backups", true, func(ctx context.Context) error {
			return session.Sequentially(r.startBackup)(ctx, r.planes)
		}),
		session.NewPhase("backup", r.Backup != nil, r.Backup),
	}
}

func (r *rotator) recordStart(ctx context.Context) error {
	oldCAs := [][]byte{r.rotation.OldCA}
	for _, m := range r.planes {
		oldCAs = append(oldCAs, []byte(m.Observed[plan.CAFile]))
	}
	r.stored = r.stored.started(r.Salt, r.fingerprint, r.ca(), oldCAs...)
	return r.stored.save(ctx, r.API)
}

// replaceCredentials changes only the lines of these files in the machine's record. The comparison has derived other
// lines from a spec that this run does not apply.
func (r *rotator) replaceCredentials(ctx context.Context, m *machine) error {
	j := (&jobBuilder{request: r.request}).newJob(m, templates.StepCredentials, templates.StepConfirm)
	record := change.ParseRecord(m.Observed[change.RecordFile])
	for _, file := range m.outdatedCredentials() {
		source := ""
		if f, planned := m.Files[file]; planned {
			source = j.carry(f.Contents)
		}
		j.write(file, m.Desired[file], source)
		record[file] = m.Desired[file]
	}
	if !m.Adopted {
		j.Contents["record"] = record.Bytes()
	}
	j.Check = func(ctx context.Context) error {
		return r.Await(ctx, 10*r.Pause, func() error { return r.rotation.CheckRotated(ctx, m.Name) })
	}
	return r.Send(ctx, j.Job, session.MachineSetup{Manager: m.manager(), Runtime: m.Plan.Runtime.Service,
		Conf: []byte(m.Observed[plan.ConfFile])})
}

func (r *rotator) verify(ctx context.Context) error {
	for _, m := range r.planes {
		if err := r.Await(ctx, r.Timeout, func() error { return r.rotation.CheckRotated(ctx, m.Name) }); err != nil {
			return fmt.Errorf("%s: %w", m.Name, err)
		}
		r.Progressf("  %s accepts only the new secrets", m.Name)
	}
	var failures []error
	for _, n := range r.down {
		failures = append(failures, fmt.Errorf("%s is not Ready, and may still trust the old secrets: start it, or run "+
			"%s", n.Name, r.Hints.Quoted("remove", "-off", n.Name)))
	}
	return errors.Join(append(failures, r.joiningPlanes(ctx, r.rotation.Reachable(ctx)).AsError())...)
}

func (r *rotator) revoker() revoker { return revoker{r.API, r.Common.User, r.Progressf} }

func (r *rotator) revoke(ctx context.Context) error {
	if err := r.CheckLease(ctx); err != nil {
		return err
	}
	if err := r.revoker().revokeAll(ctx); err != nil {
		return err
	}
	finished := r.stored.finished()
	if err := finished.save(ctx, r.API); err != nil {
		return err
	}
	r.stored = finished
	return nil
}

func (r *rotator) awaitStore(ctx context.Context) error {
	var names []string
	for _, m := range r.planes {
		names = append(names, m.Name)
	}
	return r.Await(ctx, r.Timeout, func() error { return r.rotation.CheckStore(ctx, names) })
}

// startBackup only warns about a backup that fails, because the timer retries it, and gen status reports it.
func (r *rotator) startBackup(ctx context.Context, m *machine) error {
	if !m.keepsBackupSettings() {
		return nil
	}
	if _, err := r.Call(ctx, m.Node, r.Timeout, "start_backup", nil); err != nil {
		return err
	}
	return r.AwaitOrWarn(ctx, 60*r.Pause, func() error { return r.rotation.CheckBackup(ctx, m.Name) })
}
