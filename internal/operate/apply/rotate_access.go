package apply

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/shell"
	"muster/internal/operate/kubeapi"
	"muster/internal/rendezvous"
)

const (
	clusterRoleBindingsPath = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings"
	roleBindingsPath        = "/apis/rbac.authorization.k8s.io/v1/rolebindings"
)

type roleBinding struct {
	Metadata kubeapi.Metadata
	RoleRef  struct{ Name string }
	Subjects []bindingSubject
}

type bindingSubject struct{ Name string }

func (b roleBinding) hasSubjectWithPrefix(prefix string) bool {
	return slices.ContainsFunc(b.Subjects, func(s bindingSubject) bool { return strings.HasPrefix(s.Name, prefix) })
}

// isKubeconfigBinding reports whether the rendezvous has created the binding, for gen kubeconfig or for a run's
// temporary access.
func (b roleBinding) isKubeconfigBinding() bool {
	return b.Metadata.Namespace == "" && strings.HasPrefix(b.Metadata.Name, rendezvous.UserNamePrefix) &&
		b.hasSubjectWithPrefix(b.Metadata.Name+":")
}

// credentialRevoker revokes the kubeconfigs and join tokens that Muster has issued.
type credentialRevoker struct {
	api *kubeapi.Client
	// user is the caller. The caller's binding is kept, because the session deletes it at the end of the run.
	user  string
	warnf func(cause code.Code, machine, format string, args ...any)
}

func (r credentialRevoker) shouldRevoke(b roleBinding) bool {
	return b.isKubeconfigBinding() && b.Metadata.Name != rendezvous.UserNamePrefix+r.user
}

// openConnectionsWarning is needed because Kubernetes authorizes a request only when the request begins.
const openConnectionsWarning = "not ended: open watches, and exec and port-forward sessions\n" +
	`to end them, restart the API servers afterwards: see docs/operate/rotate-secrets.md, "End open connections"`

func (r *secretsRotator) planRevocation(ctx context.Context) error {
	global, err := kubeapi.List[roleBinding](ctx, r.API, clusterRoleBindingsPath)
	if err != nil {
		return err
	}
	namespaced, err := kubeapi.List[roleBinding](ctx, r.API, roleBindingsPath)
	if err != nil {
		return err
	}
	var users, admins []string
	for _, b := range append(global, namespaced...) {
		switch {
		case r.newRevoker().shouldRevoke(b):
			users = append(users, strings.TrimPrefix(b.Metadata.Name, rendezvous.UserNamePrefix))
		case b.isKubeconfigBinding():
		case b.hasSubjectWithPrefix(rendezvous.UserNamePrefix):
			r.plan.Warnings.Addf(code.CredentialsNotRevoked, "",
				"not revoked: your binding %s, which gives old kubeconfigs access until they expire; delete it",
				path.Join(b.Metadata.Namespace, b.Metadata.Name))
		case b.RoleRef.Name == "cluster-admin" && b.Metadata.Namespace == "":
			admins = append(admins, b.Metadata.Name)
		}
	}
	r.plan.Changes.Add("", "revoke Muster's join tokens")
	if len(users) > 0 {
		r.plan.Changes.Add("", "revoke the kubeconfigs of "+strings.Join(users, ", "))
	}
	r.plan.Warnings.Add(code.CredentialsNotRevoked, "",
		"not revoked: copies of admin.conf, service account tokens, SSH keys, and your own secrets in old boot configs",
		"not revoked: the Kubernetes CAs, whose keys are in every backup that the old file decrypts", openConnectionsWarning)
	if len(admins) > 0 {
		r.plan.Warnings.Add(code.CredentialsNotRevoked, "", "not revoked: these bindings to cluster-admin: "+strings.Join(admins, ", "))
	}
	return nil
}

func (r credentialRevoker) revokeAll(ctx context.Context) error {
	return errors.Join(r.revokeKubeconfigs(ctx), r.deleteJoinTokens(ctx))
}

// revokeKubeconfigs deletes the ClusterRoleBindings of Muster's kubeconfigs. It then checks that they are gone,
// because a binding with a finalizer still grants access.
func (r credentialRevoker) revokeKubeconfigs(ctx context.Context) error {
	before, err := kubeapi.List[roleBinding](ctx, r.api, clusterRoleBindingsPath)
	if err != nil {
		return err
	}
	for _, b := range pick.Where(before, r.shouldRevoke) {
		if err := r.api.Delete(ctx, clusterRoleBindingsPath+"/"+url.PathEscape(b.Metadata.Name)); err != nil {
			return err
		}
	}
	after, err := kubeapi.List[roleBinding](ctx, r.api, clusterRoleBindingsPath)
	if i := slices.IndexFunc(after, r.shouldRevoke); i >= 0 {
		return fmt.Errorf("the ClusterRoleBinding %q still exists: somebody has recreated it, or it has a finalizer, which this removes:\n"+
			`  kubectl patch clusterrolebinding %s -p '{"metadata":{"finalizers":null}}'`, after[i].Metadata.Name,
			shell.QuoteIfNeeded(after[i].Metadata.Name))
	}
	return err
}

// deleteJoinTokens deletes Muster's bootstrap tokens. It keeps the tokens that users or other controllers have
// created.
func (r credentialRevoker) deleteJoinTokens(ctx context.Context) error {
	type token struct {
		Metadata kubeapi.Metadata
		Data     struct{ Description []byte }
	}
	tokens, err := kubeapi.List[token](ctx, r.api, kubeSystemSecretsPath+"?fieldSelector=type%3Dbootstrap.kubernetes.io/token")
	if err != nil {
		return err
	}
	for _, t := range tokens {
		if !strings.HasPrefix(string(t.Data.Description), "muster, for ") {
			r.warnf(code.CredentialsNotRevoked, "", "not revoked: %s, which Muster did not create; see kubeadm token list", t.Metadata.Name)
			continue
		}
		if err := r.api.Delete(ctx, kubeSystemSecretsPath+"/"+t.Metadata.Name); err != nil {
			return err
		}
	}
	return nil
}
