package apply

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"muster/internal/decode"
	"muster/internal/operate/session"
	"muster/test/support/fake"
)

const shopClaim = "PersistentVolumeClaim/default/shop"

func shopWith(values string) string {
	return fmt.Sprintf(`{charts: [{name: shop, chart: "oci://example.com/shop", version: 1.0.0, values: {%s}}],
		kubernetes: {digests: {"oci://example.com/shop:1.0.0": %s}}}`, values, strings.Repeat("a", 64))
}

var withClaim, withoutClaim = shopWith("claim: true"), shopWith("claim: false")

func (c *fakeCluster) wantsClaim(exists bool) {
	c.T.Helper()
	if claim := c.Objects[fake.ClaimPath(shop)]; (claim != nil) != exists {
		c.T.Fatalf("the claim is %v", claim)
	}
}

func TestClaimThatLeavesItsChartIsKept(t *testing.T) {
	for name, config := range map[string]Config{"upgrade": {}, "overwrite": overwrite(shop)} {
		t.Run(name, func(t *testing.T) {
			c := start(t, withClaim)
			says(t, c.to(config, shopWith("claim: true, edition: 2")), "!"+shopClaim, succeeds)
			says(t, c.to(config, withoutClaim), "warning: "+shopClaim+" leaves the add-on default/shop, and is kept", succeeds)
			c.wantsClaim(true)
			says(t, fmt.Sprint(c.Objects[fake.ClaimPath(shop)]), "!resource-policy")
			says(t, c.to(Config{}, withoutClaim), shopClaim+" has left", "nothing to change\n")
			says(t, c.to(Config{}, withClaim), "!"+shopClaim, succeeds)
			c.wantsClaim(true)
		})
	}
}

func TestClaimIsDeletedOnlyByName(t *testing.T) {
	c := start(t, withClaim)
	says(t, c.to(overwrite(shopClaim), shopWith("claim: true, edition: 2")), "does not delete "+shopClaim, succeeds)
	c.wantsClaim(true)
	c.Machines["cp1"].FailsAt = "addons"
	says(t, c.to(overwrite(shopClaim), withoutClaim), "delete "+shopClaim+" with its data", "!"+succeeds)
	c.wantsClaim(true)
	c.Machines["cp1"].FailsAt = ""
	says(t, c.to(overwrite(shopClaim), withoutClaim), succeeds)
	c.wantsClaim(false)

	says(t, c.to(Config{}, withClaim), succeeds)
	says(t, c.to(Config{}, withoutClaim), succeeds)
	says(t, c.to(overwrite(shopClaim), withoutClaim), "delete "+shopClaim, "!install", succeeds)
	c.wantsClaim(false)
}

func TestClaimIsKeptWithoutAForecast(t *testing.T) {
	c := start(t, withClaim)
	c.Machines["cp1"].Answers["render_failure"] = "no source has given the chart"
	says(t, c.to(overwrite(shopClaim), shopWith("claim: true, edition: 2")), succeeds)
	c.wantsClaim(true)
	says(t, c.to(Config{}, withoutClaim), "cannot predict .*no source", shopClaim+" may leave", succeeds)
	c.wantsClaim(true)

	keeps := object{"metadata": object{"annotations": object{"helm.sh/resource-policy": "keep"}}}
	c.Objects[fake.ClaimPath(shop)] = decode.Patch(c.Objects[fake.ClaimPath(shop)], keeps)
	says(t, c.to(Config{}, withoutClaim), "!"+shopClaim)
}

func TestClaimThatCannotBeProtectedStopsItsRemoval(t *testing.T) {
	c := start(t, withClaim)
	c.Machines["cp1"].Answers["refuses_annotations"] = "a webhook denies it"
	says(t, c.to(Config{}, shopWith("claim: true, edition: 2")), succeeds)
	says(t, c.to(Config{}, withoutClaim), "cannot be protected", "!"+succeeds)
	says(t, c.Events, "!addons")
	c.wantsClaim(true)
}

func TestLeftoverOfAFailedUpgradeIsNotAwaited(t *testing.T) {
	c := start(t, withoutClaim)
	c.Objects[fake.DeploymentPath("default/extra")] = decode.Patch(c.Objects[fake.DeploymentPath(shop)],
		object{"metadata": object{"name": "extra", "uid": "extra"}, "status": object{"availableReplicas": 0}})
	var progress strings.Builder
	says(t, c.to(Config{Common: session.Config{Progress: &progress}}, withClaim), succeeds)
	says(t, progress.String(), "kubectl delete deployment extra -n default")

	ofOperator := object{"metadata": object{"ownerReferences": []any{object{"kind": "Prometheus"}}}}
	c.Objects[fake.DeploymentPath("default/extra")] = decode.Patch(c.Objects[fake.DeploymentPath("default/extra")], ofOperator)
	says(t, c.to(Config{}, withoutClaim), "Deployment default/extra are not Ready")
}

// addLeftover adds a cluster-scoped object that an earlier revision of the release has created.
func (c *fakeCluster) addLeftover(resource, name string) (place string) {
	place = "/api/v1/" + resource + "/" + name
	c.Objects[place] = object{"metadata": object{"name": name, "uid": name,
		"annotations": object{"meta.helm.sh/release-namespace": "default", "meta.helm.sh/release-name": "shop"}}}
	return place
}

func TestNamespaceIsDeletedOnlyWithTheNamesOfItsClaims(t *testing.T) {
	const namespace, inner = "Namespace/data", "PersistentVolumeClaim/data/inner"
	c := start(t, withoutClaim)
	place := c.addLeftover("namespaces", "data")
	addClaim := func(name string) {
		c.Objects[fake.ClaimPath("data/"+name)] = object{"metadata": object{"namespace": "data", "name": name}}
	}
	addClaim("inner")
	says(t, c.to(overwrite(namespace), withoutClaim), "is kept\n.*-overwrite "+namespace+" -overwrite "+inner, "nothing to change\n")

	config := overwrite(namespace, inner)
	config.Common.Confirm = func(context.Context) error {
		c.Lock()
		defer c.Unlock()
		addClaim("late")
		return nil
	}
	says(t, c.to(config, withoutClaim), "delete "+namespace, succeeds)
	if c.Objects[place] == nil {
		t.Fatal("the Namespace is deleted with a claim that nobody has named")
	}
	says(t, c.to(overwrite(namespace, inner, "PersistentVolumeClaim/data/late"), withoutClaim), succeeds)
	if c.Objects[place] != nil {
		t.Error("the Namespace is not deleted")
	}
}

func TestNamespaceThatAnAddonUsesIsNotDeleted(t *testing.T) {
	c := start(t, withClaim)
	c.addLeftover("namespaces", "default")
	says(t, c.to(overwrite("Namespace/default", shopClaim), withClaim), "the add-on default/shop uses it", "nothing to change\n")
}

func TestVolumeThatLeavesItsChartIsKeptWithItsClaim(t *testing.T) {
	c := start(t, withClaim)
	place := c.addLeftover("persistentvolumes", "nfs")
	c.Objects[place] = decode.Patch(c.Objects[place], object{"spec": object{"claimRef": object{"namespace": "default", "name": "shop"}}})
	says(t, c.to(overwrite("PersistentVolume/nfs"), withClaim), "PersistentVolume/nfs has left the add-on default/shop, and is kept",
		"-overwrite "+shopClaim, "nothing to change\n")
}

func TestPlanNamesAHookThatHelmMayRecreate(t *testing.T) {
	const hooked = "PersistentVolumeClaim/default/hooked"
	c := start(t, withoutClaim)
	c.Objects[fake.ClaimPath("default/hooked")] = object{"metadata": object{"namespace": "default", "name": "hooked",
		"annotations": object{"helm.sh/hook": "pre-install,pre-upgrade"}}}
	config := overwrite(hooked)
	config.Common = dryRun
	says(t, c.to(config, withoutClaim), "nothing to change\n")
	says(t, c.to(config, withClaim), "delete "+hooked+" with its data")
}
