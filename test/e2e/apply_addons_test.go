//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

const shopTemplates = `apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 1
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec: {containers: [{name: shop, image: "{{ .Values.image }}"}]}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: seed, annotations: {helm.sh/hook: post-install}}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {ports: [{port: {{ .Values.port }} }]}
{{- if .Values.extra }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: extra}
spec:
  selector: {matchLabels: {app: extra}}
  template:
    metadata: {labels: {app: extra}}
    spec: {containers: [{name: extra, image: "{{ .Values.extra }}"}]}
{{- end }}
{{- if .Values.claim }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: shop}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
{{- end }}
`

const routeCRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: routes.example.com}
spec:
  group: example.com
  scope: Cluster
  names: {plural: routes, kind: Route}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, description: %s}}}]
`

// cartCRD has the fields of its argument.
const cartCRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: carts.example.com}
spec:
  group: example.com
  scope: Cluster
  names: {plural: carts, kind: Cart}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {%s}}}}]
`

// gen apply fixes a wrong chart value that blocks the first boot of an earlier release. It keeps what others have done to a
// release, a CRD and a Deployment, also without a record. An older spec deletes no claim. It fails for a wrong image, and
// repairs the CNI plugin of a NotReady node.
func TestApply_Addons(t *testing.T) {
	a := newManaged(t, takesPods+"charts: []")
	a.writeFile("shop/templates/all.yaml", shopTemplates)
	for version, fields := range map[string]string{"1.0.0": "", "2.0.0": "owner: {type: string}"} {
		a.writeFile("shop/templates/crd.yaml", fmt.Sprintf(cartCRD, fields))
		a.writeFile("shop/Chart.yaml", "apiVersion: v2\nname: shop\nversion: "+version+"\n")
		run(t, "tar", "-czf", a.dir+"/shop-"+version+".tgz", "-C", a.dir, "shop")
	}
	a.writeFile("routes.yaml", fmt.Sprintf(routeCRD, "first"))
	a.writeSettings("old")
	a.change(`manifests: [./routes.yaml, ./settings.yaml]
helm: {url: "https://` + mirror + `/helm.tar.gz", sha256: "` + digest(t, applyBuild+"/mirror/helm.tar.gz") + `"}`)
	a.setShop(a.system.nginx, 99999)
	must(t, os.Remove(a.dir+"/cluster.secrets"))
	a.renderWith("db74ed67", "cp1")
	a.boot("cp1")
	a.part("FirstBoot", a.fixesFirstBoot)
	a.part("Writers", a.keepsObjectsOfOthers)
	a.part("Release", a.keepsUpgradedRelease)
	a.part("OlderSpec", a.keepsClaimWithOlderSpec)
	a.part("Fields", a.keepsFieldsInUse)
	a.part("CNI", a.repairsCNI)
	a.part("WrongValue", a.reportsWrongValue)
	a.part("Leftover", a.skipsLeftover)
	a.part("WrongImage", a.failsForWrongImage)
}

func (a *managed) writeFile(name, text string) {
	must(a.t, os.MkdirAll(filepath.Dir(filepath.Join(a.dir, name)), 0o755))
	must(a.t, os.WriteFile(filepath.Join(a.dir, name), []byte(text), 0o644))
}

func (a *managed) writeSettings(key string) {
	a.writeFile("settings.yaml",
		fmt.Sprintf("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\ndata: {%s: x, is: %[1]s}\n", key))
}

// setShop has values of each type, which gen has to recognize in Helm's record.
func (a *managed) setShop(image string, port int) {
	a.change(fmt.Sprintf(`charts: [{name: shop, chart: ./shop-1.0.0.tgz,
  values: {image: %q, port: %d, claim: null, unused: [0.5, 30000000, "yes", true, {}, []]}}]`, image, port), "charts")
}

func (a *managed) fixesFirstBoot() {
	a.wait(patience, "the cluster is founded", func() string { return unless(len(a.initialised()) > 0, "it is not") })
	a.query("apply", "-f", "machines/prebuilt/corefile.yaml")
	a.query("-n", "kube-system", "delete", "pods", "-l", "k8s-app=kube-dns", "--wait=false")
	a.hasProblems("cp1: its first boot cannot")
	const failure = "the add-on default/shop failed: .*99999"
	a.says(a.apply(3, "-yes", "-no-backup"), failure)
	a.hasProblems("cp1: .*" + failure)
	a.setShop(a.system.nginx, 80)
	a.lacks(a.apply(0, "-yes"), "install the add-on (routes|settings|flannel)")
	a.query("get", "configmap", "seed")
	a.ready("cp1")
	a.hasProblems()
}

func (a *managed) keepsObjectsOfOthers() {
	a.writeFile("newer.yaml", fmt.Sprintf(routeCRD, "newer"))
	a.query("apply", "--server-side", "-f", a.dir+"/newer.yaml")
	a.query("scale", "deployment", "shop", "--replicas=0")
	a.query("set", "image", "deployment", "shop", "shop=manual")
	a.writeFile("routes.yaml", fmt.Sprintf(routeCRD, "second"))
	a.writeSettings("new")
	a.setShop(a.system.nginx, 81)
	said := a.apply(1, "-yes", "-no-backup")
	a.says(said, "not applied: the add-on routes.yaml has drifted")
	a.says(said, "not applied: the add-on default/shop has drifted: kubectl-set has changed the Deployment shop")
	a.says(a.query("get", "deployment", "shop", "-o", "jsonpath={..image}"), "^manual$")
	a.query("set", "image", "deployment", "shop", "shop="+a.system.nginx)
	a.lacks(a.apply(1, "-yes", "-no-backup"), "default/shop has drifted")
	a.says(a.query("get", "crd/routes.example.com", "deployment/shop", "service/shop", "configmap/settings", "-o",
		"jsonpath={..description} {.items[1].spec.replicas} {..port} {..data}"), `^newer 0 81 {"is":"new","new":"x"}$`)
}

func (a *managed) keepsUpgradedRelease() {
	run(a.t, "cp", a.dir+"/shop-2.0.0.tgz", a.machine("cp1").path("root"))
	a.root("cp1", "helm upgrade shop /root/shop-2.0.0.tgz --reuse-values --set claim=true")
	// Without these two, gen knows as little as after a restore.
	a.root("cp1", "kubectl -n kube-system delete configmap muster-applied; mv /var/lib/muster/{init,join}.done")
	a.says(a.apply(1, "-yes", "-no-backup"), "not applied: the add-on default/shop has drifted: .*version 2.0.0 .*the spec has 1.0.0")
	a.query("get", "pvc", "shop")
	a.create("{apiVersion: example.com/v1, kind: Cart, metadata: {name: mine}, owner: alice}")
	a.says(a.apply(0, "-yes", "-no-backup", "-overwrite", "default/shop", "-keep", "routes.yaml"), "the CRD carts.example.com .* was kept")
	a.claimUID()
	a.says(a.query("get", "cart", "mine", "-o", "jsonpath={.owner}"), "^alice$")
}

// claimUID fails if the claim is gone, or is being deleted.
func (a *managed) claimUID() string {
	a.t.Helper()
	uid := a.query("get", "pvc", "shop", "-o", "jsonpath={.metadata.uid}{.metadata.deletionTimestamp}")
	a.says(uid, "^[0-9a-f-]{36}$")
	return uid
}

// keepsClaimWithOlderSpec adopts a manual upgrade that has a claim, and then applies a checkout that lacks this commit.
func (a *managed) keepsClaimWithOlderSpec() {
	const claim = "PersistentVolumeClaim/default/shop"
	a.says(a.apply(0, "-yes", "-no-backup", "-overwrite", claim), "delete "+claim)
	a.await(soon, "^$", "get", "pvc", "-o", "name")
	a.root("cp1", "helm upgrade shop /root/shop-2.0.0.tgz --reuse-values --set claim=true --server-side=false")
	uid := a.claimUID()
	a.writeFile("adopted.yaml", a.root("cp1", "helm get values shop -o yaml"))
	a.change("charts: [{name: shop, chart: ./shop-2.0.0.tgz, valuesFiles: [./adopted.yaml]}]", "charts")
	a.lacks(a.apply(0, "-yes", "-no-backup"), "drifted|cannot predict|"+claim)
	a.setShop(a.system.nginx, 81)
	a.says(a.apply(0, "-yes", "-no-backup"), "(?s)version 2.0.0 -> 1.0.0.*"+claim+" leaves the add-on default/shop, and is kept")
	a.says(a.claimUID(), uid)
	a.lacks(a.query("get", "pvc", "shop", "-o", "jsonpath={.metadata.annotations}"), "resource-policy")
	a.says(a.apply(0, "-dry-run"), claim+" has left")
	a.lacks(a.root("cp1", "ls /run"), "muster-chart")
	a.apply(0, "-yes", "-no-backup", "-overwrite", claim)
	a.await(soon, "^$", "get", "pvc", "-o", "name")
}

func (a *managed) create(object string) {
	a.writeFile("object.yaml", "---\n"+object)
	a.query("create", "-f", a.dir+"/object.yaml")
}

func (a *managed) keepsFieldsInUse() {
	a.writeFile("routes.yaml", fmt.Sprintf(routeCRD, "third, properties: {retry: {type: integer}}"))
	a.apply(0, "-yes", "-no-backup", "-overwrite", "routes.yaml")
	a.create("{apiVersion: example.com/v1, kind: Route, metadata: {name: web}, retry: 3}")
	a.writeFile("routes.yaml", fmt.Sprintf(routeCRD, "second"))
	a.says(a.apply(1, "-yes", "-no-backup"), "not applied: the add-on routes.yaml .*the Route web would lose .retry")
	a.says(a.query("get", "route", "web", "-o", "jsonpath={.retry}"), "^3$")
	a.query("delete", "route", "web")
	a.apply(0, "-yes", "-no-backup")
}

func (a *managed) repairsCNI() {
	a.root("cp1", "kubectl -n kube-flannel delete daemonsets --all; rm -f /etc/cni/net.d/*flannel*")
	a.await(soon, "NotReady", "get", "nodes")
	a.setShop(a.system.nginx, 82)
	a.says(a.apply(1, "-yes", "-no-backup", "-overwrite", "flannel.yaml"), "not applied: the rest of the spec")
	a.says(a.query("get", "nodes"), " Ready")
}

func (a *managed) reportsWrongValue() {
	const failure = "the add-on default/shop failed: .*88888"
	a.setShop(a.system.nginx, 88888)
	a.says(a.apply(3, "-yes", "-no-backup"), failure)
	a.hasProblems(": the last gen apply did not finish: " + failure)
	a.apply(0, "-yes", "-no-backup", "-keep", "default/shop")
	a.hasProblems()
}

// skipsLeftover fails an upgrade that has created a Deployment with a wrong image, and then restores the previous spec.
func (a *managed) skipsLeftover() {
	a.change(fmt.Sprintf("charts: [{name: shop, chart: ./shop-1.0.0.tgz, values: {image: %q, port: 77777, extra: %q}}]",
		a.system.nginx, mirror+"/missing:1"), "charts")
	a.apply(3, "-yes", "-no-backup")
	a.setShop(a.system.nginx, 82)
	a.says(a.apply(0, "-yes", "-no-backup", "-timeout", "45s"), "kubectl delete deployment extra -n default")
	a.query("delete", "deployment", "extra")
}

func (a *managed) failsForWrongImage() {
	a.setShop(mirror+"/missing:1", 80)
	a.says(a.apply(3, "-yes", "-no-backup", "-timeout", "45s"), "Deployment default/shop are not Ready")
	a.hasProblems(": the last gen apply did not finish: .*Deployment default/shop are not Ready")
	a.setShop(a.system.nginx, 80)
	a.apply(0, "-yes", "-no-backup")
	a.hasProblems()
	a.agrees()
}
