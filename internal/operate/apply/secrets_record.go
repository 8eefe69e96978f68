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

// secretsRecord has the salt and the state of rotations, which must survive the replacement or loss of a secrets file.
// It is stored as the data of a Secret.
type secretsRecord struct {
	// Salt is the HMAC key of all digests in the cluster's record. With a different salt, every add-on would appear to
	// have changed.
	Salt []byte `json:"salt"`
	// RotatingTo is the fingerprint of an unfinished rotation's new secrets. RotatedTo is the same for the last
	// finished rotation.
	RotatingTo []byte `json:"rotatingTo"`
	RotatedTo  []byte `json:"rotatedTo"`
	// RotatingFrom lists the secrets that an unfinished rotation replaces. Retired lists the secrets that finished
	// rotations have replaced. Only a run with a kubeconfig can recognize retired secrets, because the TLS handshake
	// with the rendezvous fails for them as for unknown ones.
	RotatingFrom caDigests `json:"rotatingFrom"`
	Retired      caDigests `json:"retired"`
}

// caDigests identifies secrets files by the SHA-256 of their rendezvous CA, because the fingerprint of a lost file is
// unknown.
type caDigests []string

func caDigest(certificate []byte) string { return fmt.Sprintf("%x", sha256.Sum256(certificate)) }

// MarshalJSON encodes the digests as a value in a Secret's data, with one digest per line.
func (d caDigests) MarshalJSON() ([]byte, error) { return json.Marshal([]byte(strings.Join(d, "\n"))) }

// UnmarshalJSON decodes the output of MarshalJSON.
func (d *caDigests) UnmarshalJSON(text []byte) error {
	var lines []byte
	err := json.Unmarshal(text, &lines)
	*d = strings.Fields(string(lines))
	return err
}

// withRotationStarted returns the record for a rotation from oldCAs to newCA. The new rotation may reverse an
// unfinished one.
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

// errRetiredFile means that a finished rotation has replaced the spec's secrets file.
var errRetiredFile = errors.New("this secrets file is retired, because a rotation has replaced it: get the current secrets file and spec")

// rendezvousCA returns the rendezvous CA certificate of the spec's secrets.
func (r *runRequest) rendezvousCA() []byte {
	i := slices.IndexFunc(r.desired, func(w *change.DesiredState) bool { return w.Plan.Target.IsControlPlane() })
	return r.desired[i].Files[plan.CAFile].Contents
}

// hasRetiredSecrets reports whether a finished rotation has replaced the spec's secrets. Earlier releases recorded no
// retired secrets, so it also checks whether the stored salt was derived from the spec's secrets.
func (r *runRequest) hasRetiredSecrets() bool {
	if slices.Contains(r.storedSecrets.Retired, caDigest(r.rendezvousCA())) {
		return true
	}
	rotatedTo := string(r.storedSecrets.RotatedTo)
	return rotatedTo != "" && rotatedTo != r.Spec.Input.Rendezvous.Secrets.Fingerprint() && bytes.Equal(r.storedSecrets.Salt, r.specSalt)
}

// readSecretsRecord reads the secretsRecord from the cluster. If the cluster has stored a salt, that salt replaces
// r.Salt.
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

// saveSalt stores the salt in the cluster. It runs long before a rotation needs the stored salt, because the secrets
// file may be lost by then.
func (r *runRequest) saveSalt(ctx context.Context, api *kubeapi.Client) error {
	if bytes.Equal(r.storedSecrets.Salt, r.Salt) {
		return nil
	}
	record := r.storedSecrets
	record.Salt = r.Salt
	return record.save(ctx, api)
}

// withSecretsRecord wraps an operation, so that it uses the cluster's salt, and reports retired secrets or an
// unfinished rotation.
func (r *runRequest) withSecretsRecord(operation session.Operation) session.Operation {
	return func(ctx context.Context, s *session.Session) (session.Work, error) {
		if err := r.readSecretsRecord(ctx, s.API); err != nil {
			return session.Work{}, err
		}
		work, err := operation(ctx, s)
		if errors.Is(err, errOtherSecrets) && r.hasRetiredSecrets() {
			return work, errRetiredFile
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
