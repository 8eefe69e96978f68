package operator

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"

	"muster/internal/rendezvous"
)

// Access grants a user cluster-admin rights and signs their client certificate, or revokes their rights.
func (p *ControlPlane) Access(ctx context.Context, asked rendezvous.AccessRequest) (rendezvous.AccessResponse, error) {
	if err := rendezvous.CheckUserName(asked.User); err != nil {
		return rendezvous.AccessResponse{}, err
	}
	name := rendezvous.UserNamePrefix + asked.User
	if asked.Revoke {
		return rendezvous.AccessResponse{}, p.wrapUnavailable(p.revokeAccess(ctx, name))
	}
	access, err := p.grantAccess(ctx, name, asked.Request)
	return access, p.wrapUnavailable(err)
}

func (p *ControlPlane) revokeAccess(ctx context.Context, name string) error {
	found, err := p.Cluster.DeleteAdminBinding(ctx, name)
	if err != nil {
		return err
	}
	if !found {
		return rendezvous.Errorf(rendezvous.CodeNotFound, "there is no ClusterRoleBinding %s; this lists everybody who has one: "+
			"kubectl get clusterrolebindings -l app.kubernetes.io/managed-by=muster", name)
	}
	p.Log.Info("rights ended by the operator", "user", name)
	return nil
}

func (p *ControlPlane) grantAccess(ctx context.Context, name, requestText string) (access rendezvous.AccessResponse, err error) {
	groups, err := p.Cluster.EnsureAdminBinding(ctx, name, name+":"+strings.ToLower(rand.Text()[:10]))
	if err != nil {
		return access, err
	}
	own := slices.IndexFunc(groups, func(group string) bool { return strings.HasPrefix(group, name+":") })
	if own < 0 {
		return access, rendezvous.Errorf(rendezvous.CodeForbidden, "the cluster has a ClusterRoleBinding %s that gen did not make: "+
			"delete it, or choose another user", name)
	}
	_, ca, err := p.Cluster.Endpoint()
	access.Group, access.CA = groups[own], string(ca)
	if err != nil || requestText == "" {
		return access, err
	}
	request, err := parseAndCheckCSR(requestText, name, access.Group)
	if err != nil {
		return access, rendezvous.Errorf(rendezvous.CodeInvalid, "request: %v", err)
	}
	signed, err := p.Cluster.SignClientCertificate(ctx, request, rendezvous.UserCertificateLifetime)
	if err != nil {
		return access, err
	}
	block, _ := pem.Decode(signed)
	if block == nil {
		return access, errors.New("the signed certificate is not PEM")
	}
	certificate, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return access, err
	}
	p.Log.Info("certificate signed by the operator", "user", name, "serial", certificate.SerialNumber.Text(16), "ends",
		certificate.NotAfter)
	access.Certificate = string(signed)
	return access, nil
}

// parseAndCheckCSR parses a certificate signing request, and verifies that it names only the given user and group.
// Rights from any other group, such as kubeadm's administrators, could not be revoked.
func parseAndCheckCSR(text, user, group string) (*x509.CertificateRequest, error) {
	block, _ := pem.Decode([]byte(text))
	if block == nil {
		return nil, errors.New("a request for a certificate in PEM is expected")
	}
	request, err := x509.ParseCertificateRequest(block.Bytes)
	if err != nil || request.CheckSignature() != nil {
		return nil, errors.New("it cannot be read, or is not signed with its own key")
	}
	subject := request.Subject
	if subject.CommonName != user || !slices.Equal(subject.Organization, []string{group}) || len(subject.Names) != 2 ||
		len(request.Extensions) > 0 {
		return nil, fmt.Errorf("its subject has to be CN=%s,O=%s, and it may ask for nothing else", user, group)
	}
	return request, nil
}
