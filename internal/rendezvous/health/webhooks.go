package health

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"muster/internal/base/code"
)

type webhookConfiguration struct {
	Metadata metadata
	Webhooks []webhook
}

type webhook struct {
	Name, FailurePolicy string
	Rules               []struct{}
	ClientConfig        struct{ Service serviceRef }
	// configuration is the kind and name of the webhook's configuration object, as arguments for kubectl.
	configuration string
}

type serviceRef struct{ Namespace, Name string }

// failClosedWebhooks returns the webhooks with failurePolicy Fail. While such a webhook is down, the API server
// rejects the matching requests.
func failClosedWebhooks(kind string, configurations []webhookConfiguration) (all []webhook) {
	for _, c := range configurations {
		for _, w := range c.Webhooks {
			if w.FailurePolicy == "Fail" && len(w.Rules) > 0 {
				w.configuration = kind + "webhookconfiguration " + c.Metadata.Name
				all = append(all, w)
			}
		}
	}
	return all
}

func (c *clusterChecker) checkWebhooks(ctx context.Context) error {
	webhooks := slices.Concat(failClosedWebhooks("mutating", c.mutating.Items), failClosedWebhooks("validating", c.validating.Items))
	asked := map[serviceRef]bool{{}: true} // Skip webhooks that have a URL instead of a Service.
	for _, w := range webhooks {
		s := w.ClientConfig.Service
		if asked[s] {
			continue
		}
		asked[s] = true
		serves, err := c.hasBackend(ctx, s)
		if err != nil {
			return err
		}
		// This is only a note, because the webhook may cover only the custom resources of an operator that is scaled
		// to zero.
		if !serves {
			c.add(code.WebhookUnavailable, SeverityNote, "", w.configuration,
				"the webhook %s rejects the requests that it matches, because its Service %s/%s has no "+
					"Ready pod", w.Name, s.Namespace, s.Name)
		}
	}
	if len(webhooks) == 0 {
		return nil
	}
	return c.dryRunAdmission(ctx, webhooks)
}

func (c *clusterChecker) reportBlockingWebhook(w webhook, why string) {
	c.add(code.WebhookBlocking, SeverityBroken, "", w.configuration,
		"the webhook %s blocks new workloads: %s; fix its server, or run kubectl delete %s",
		w.Name, why, w.configuration)
}

func (c *clusterChecker) hasBackend(ctx context.Context, s serviceRef) (bool, error) {
	namespace := "/api/v1/namespaces/" + s.Namespace
	var e endpoints
	if err := c.api.get(ctx, namespace+"/endpoints/"+s.Name, plainJSON, &e); err != nil || e.Metadata.Name != "" {
		return c.hasReadyEndpoint(e), err
	}
	// A Service without a selector may have no Endpoints, and only a request could test its backend. Assume that the
	// backend exists.
	var found struct{ Metadata metadata }
	err := c.api.get(ctx, namespace+"/services/"+s.Name, plainJSON, &found)
	return found.Metadata.Name != "", err
}

// These are the objects that dryRunAdmission submits. The pod meets the restricted Pod Security level, because Pod
// Security runs before validating webhooks.
const (
	dryRunPod = `{"metadata": {"generateName": "muster-check-", "labels": {"app": "muster-check"}}, "spec": {"containers": [
		{"name": "none", "image": "registry.k8s.io/pause:3.10", "securityContext": {"runAsNonRoot": true, "capabilities": {"drop": ["ALL"]},
		"allowPrivilegeEscalation": false, "seccompProfile": {"type": "RuntimeDefault"}}}]}}`
	dryRunDeployment = `{"metadata": {"generateName": "muster-check-"},
		"spec": {"selector": {"matchLabels": {"app": "muster-check"}}, "template": ` + dryRunPod + `}}`
)

// dryRunAdmission creates a pod and a Deployment as dry runs, and reports a webhook that the API server cannot call. A
// webhook that denies the request counts as working.
func (c *clusterChecker) dryRunAdmission(ctx context.Context, webhooks []webhook) error {
	for _, try := range []struct{ path, object string }{
		{"/api/v1/namespaces/default/pods", dryRunPod}, {"/apis/apps/v1/namespaces/default/deployments", dryRunDeployment},
	} {
		err := c.api.call(ctx, http.MethodPost, try.path+"?dryRun=All", plainJSON, try.object, nil)
		if err == nil {
			continue
		}
		if !errors.As(err, new(*statusError)) {
			return fmt.Errorf("the dry run of a new pod does not end, as when a webhook hangs: %w", err)
		}
		for _, w := range webhooks {
			if _, why, failed := strings.Cut(err.Error(), fmt.Sprintf("failed calling webhook %q: ", w.Name)); failed {
				c.reportBlockingWebhook(w, truncateMessage(why))
				return nil
			}
		}
	}
	return nil
}
