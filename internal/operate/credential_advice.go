package operate

import (
	"context"
	"crypto/x509"
	"errors"
	"net/url"

	"muster/internal/operate/kubeapi"
	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

// UserAgent identifies the user in the logs of the rendezvous and the API server. The API server uses the part before
// the slash as the field manager.
func (c *Cluster) UserAgent() string {
	return kubeapi.FieldManager + "/" + url.PathEscape(c.options.By)
}

// withCredentialAdvice adds a suggested fix to err if the control plane and the caller do not accept each other's
// credentials.
func (c *Cluster) withCredentialAdvice(who string, err error) error {
	var refusal *rendezvous.Error
	switch {
	case !errors.As(err, &refusal):
		return err
	case c.IsReadOnly() && refusal.Code == rendezvous.CodeUnauthenticated:
		return rendezvous.Errorf(refusal.Code, "the rendezvous on %s is too old for a read-only credential: update it by running "+
			"%s with the cluster's secrets file", who, c.options.Hints.Command("apply"))
	case errors.As(err, new(x509.UnknownAuthorityError)):
		advice := c.adviceForOtherSecrets(err)
		return rendezvous.Caused(refusal.Code, err, "%s uses other secrets than %s: %s", who, c.options.Secrets, advice)
	}
	return err
}

// adviceForOtherSecrets suggests a fix for a server certificate from an unknown CA. The certificate cannot be
// verified, so its contents are only used to choose the advice.
func (c *Cluster) adviceForOtherSecrets(err error) string {
	unknown, _ := errors.AsType[x509.UnknownAuthorityError](err)
	if _, err := credential.FromCertificate(unknown.Cert, c.Metadata.Name.V); err != nil {
		return "it belongs to another cluster"
	}
	const retired = "if the secrets were rotated, that file is retired, so "
	switch {
	case c.IsReadOnly():
		return retired + "create a new one with " + c.options.Hints.Command("secrets", "-reader", "FILE")
	case c.bundle.OriginFingerprint() != c.bundle.Fingerprint():
		return retired + "get the current secrets file and spec. If you have just created it, rotate with " +
			c.options.Hints.Command("apply", "-old-secrets", "FILE")
	}
	return retired + "get the current secrets file and spec. Otherwise it belongs to another cluster of the same name"
}

// readStoreStatus reads the store's status report through any control plane.
func (c *Cluster) readStoreStatus(ctx context.Context) (rendezvous.StatusReport, error) {
	report, err := c.failoverClient.Status(ctx)
	return report, c.withCredentialAdvice("a control plane", err)
}
