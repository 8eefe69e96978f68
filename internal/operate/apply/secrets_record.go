package apply

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
	"muster/internal/plan"
)

const (
	kubeSystemSecretsPath = kubeapi.KubeSystemPath + "/secrets"
	secretsRecordName     = "muster-applied"
)

// secretsRecord is the part of the cluster's record that has to outlive a secrets file. It is the data of a Secret.
type secretsRecord struct {
	// Salt is the key of all digests in the cluster's record. With another one, every add-on would seem to have changed.
	Salt []byte `json:"salt"`
	// RotatingTo is the fingerprint of an unfinished rotation's new secrets, and RotatedTo that of the last finished one.
	RotatingTo []byte `json:"rotatingTo"`
	RotatedTo  []byte `json:"rotatedTo"`
	// RotatingFrom has the secrets that an unfinished rotation replaces, and Retired those that finished ones have replaced.
	RotatingFrom caDigests `json:"rotatingFrom"`
	Retired      caDigests `json:"retired"`
}

// caDigests identifies secrets by their rendezvous CA, because the fingerprint of a lost file is unknown.
type caDigests []string

func caDigest(certificate []byte) string { return fmt.Sprintf("%x", sha256.Sum256(certificate)) }

// MarshalJSON returns a value of a Secret, with one digest on each line.
func (d caDigests) MarshalJSON() ([]byte, error) { return json.Marshal([]byte(strings.Join(d, "\n"))) }

// UnmarshalJSON reads what MarshalJSON returns.
func (d *caDigests) UnmarshalJSON(text []byte) error {
	var lines []byte
	err := json.Unmarshal(text, &lines)
	*d = strings.Fields(string(lines))
	return err
}

// withRotationStarted returns the record of a rotation from oldCAs to newCA, which may reverse an unfinished one.
func (s secretsRecord) withRotationStarted(salt []byte, fingerprint string, newCA []byte, oldCAs ...[]byte) secretsRecord {
	from := slices.Clone(s.RotatingFrom)
	for _, ca := range oldCAs {
		if len(ca) > 0 {
			from = append(from, caDigest(ca))
		}
	}
	slices.Sort(from)
	from = pick.Without(slices.Compact(from), []string{caDigest(newCA)})
	return secretsRecord{Salt: salt, RotatingTo: []byte(fingerprint), RotatingFrom: from, Retired: s.Retired}
}

func (s secretsRecord) withRotationFinished() secretsRecord {
	return secretsRecord{Salt: s.Salt, RotatedTo: s.RotatingTo, Retired: slices.Concat(s.Retired, pick.Without(s.RotatingFrom, s.Retired))}
}

// errSecretsRetired is for the secrets file of the spec.
var errSecretsRetired = errors.New("this secrets file is retired, because a rotation has replaced it: get the current secrets file and spec")

// rendezvousCA returns the rendezvous CA of the spec's secrets.
func (r *runRequest) rendezvousCA() []byte {
	i := slices.IndexFunc(r.desired, func(w *change.DesiredState) bool { return w.Plan.Target.IsControlPlane() })
	return r.desired[i].Files[plan.CAFile].Contents
}

// hasRetiredSecrets reports whether a finished rotation has replaced the spec's secrets. Earlier releases recorded no retired
// secrets, but the salt shows which ones the cluster once had.
func (r *runRequest) hasRetiredSecrets() bool {
	if slices.Contains(r.storedSecrets.Retired, caDigest(r.rendezvousCA())) {
		return true
	}
	rotatedTo := string(r.storedSecrets.RotatedTo)
	return rotatedTo != "" && rotatedTo != r.Spec.Input.Rendezvous.Secrets.Fingerprint() && bytes.Equal(r.storedSecrets.Salt, r.specSalt)
}

// readSecretsRecord replaces the request's salt with the cluster's, if it has one.
func (r *runRequest) readSecretsRecord(ctx context.Context, api *kubeapi.Client) error {
	var secret struct{ Data secretsRecord }
	err := api.Get(ctx, kubeSystemSecretsPath+"/"+secretsRecordName, &secret)
	if err != nil && !kubeapi.HasStatusCode(err, http.StatusNotFound) {
		return fmt.Errorf("cannot read the Secret %s in kube-system: %w", secretsRecordName, err)
	}
	r.storedSecrets = secret.Data
	if len(r.storedSecrets.Salt) > 0 {
		r.Salt = r.storedSecrets.Salt
	}
	return nil
}

func (s secretsRecord) isRotating() bool { return len(s.RotatingTo) > 0 }

func (s secretsRecord) save(ctx context.Context, api *kubeapi.Client) error {
	body := object{"metadata": object{"name": secretsRecordName}, "data": s}
	err := api.Do(ctx, http.MethodPost, kubeSystemSecretsPath, body, nil)
	if kubeapi.HasStatusCode(err, http.StatusConflict) {
		return api.Patch(ctx, kubeSystemSecretsPath+"/"+secretsRecordName, body)
	}
	return err
}

// saveSalt runs before the cluster needs it, because the secrets file may be lost by then.
func (r *runRequest) saveSalt(ctx context.Context, api *kubeapi.Client) error {
	if bytes.Equal(r.storedSecrets.Salt, r.Salt) {
		return nil
	}
	record := r.storedSecrets
	record.Salt = r.Salt
	return record.save(ctx, api)
}

// withSecretsRecord gives an operation the cluster's salt, and makes it report an unfinished rotation.
func (r *runRequest) withSecretsRecord(operation session.Operation) session.Operation {
	return func(ctx context.Context, s *session.Session) (session.Work, error) {
		if err := r.readSecretsRecord(ctx, s.API); err != nil {
			return session.Work{}, err
		}
		work, err := operation(ctx, s)
		if errors.Is(err, errOtherSecrets) && r.hasRetiredSecrets() {
			return work, errSecretsRetired
		}
		if !r.storedSecrets.isRotating() {
			return work, err
		}
		unfinished := fmt.Sprintf("the rotation to the secrets %q is unfinished. To resume it:\n  %s",
			r.storedSecrets.RotatingTo, s.Hints.Command("apply", "-secrets", "NEW", "-old-secrets", "OLD"))
		if errors.Is(err, errOtherSecrets) {
			return work, errors.New(unfinished)
		}
		if err != nil {
			return work, err
		}
		work.Plan.NotApplied.Add(code.RotationUnfinished, "", unfinished)
		work.Plan.InSync = false
		return work, nil
	}
}
