package operate

import (
	"crypto/x509"
	"errors"
	"net/url"

	"muster/internal/operate/kubeapi"
	"muster/internal/rendezvous"
)

// UserAgent identifies the person in the logs of the rendezvous and the API server. The API server takes the part
// before the slash as the field manager.
func (c *Cluster) UserAgent() string { return kubeapi.Manager + "/" + url.PathEscape(c.options.By) }

// withCredentialAdvice adds a fix to the error of a control plane that does not share the caller's credential.
func (c *Cluster) withCredentialAdvice(who string, err error) error {
	var refusal *rendezvous.Error
	switch {
	case !errors.As(err, &refusal):
		return err
	case c.IsReadOnly() && refusal.Code == rendezvous.CodeUnauthenticated:
		return rendezvous.Errorf(refusal.Code, "the rendezvous on %s is too old for a read-only credential: update it by running "+
			"gen apply with the cluster's secrets file", who)
	case errors.As(err, new(x509.UnknownAuthorityError)):
		rotation := ". To start a rotation, gen apply needs -old-secrets FILE"
		if c.IsReadOnly() {
			rotation = ""
		}
		return rendezvous.Caused(refusal.Code, err, "%s uses other secrets than %s: it belongs to another cluster, or the "+
			"secrets were rotated%s", who, c.options.Secrets, rotation)
	}
	return err
}
