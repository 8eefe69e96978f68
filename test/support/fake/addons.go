package fake

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/operate/apply/change"
	"muster/internal/plan"
	"muster/templates"
)

// Each fake chart has one Deployment with the name of its release. The value claim adds a PersistentVolumeClaim, and
// the value crd adds a CRD. Of a manifest, only the CRDs reach the cluster.

// CRDs is the path of all CustomResourceDefinitions.
const CRDs = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/"

// AddonFailure is the file that marks a reported failure. On a fake machine it has the report's text.
const AddonFailure = "/var/lib/muster/addons.failed"

// ReleasePath returns the path of the Secret that has the newest revision of the release NAMESPACE/NAME.
func ReleasePath(release string) string {
	return "/api/v1/namespaces/" + path.Dir(release) + "/secrets/sh.helm.release.v1." + path.Base(release)
}

// DeploymentPath returns the path of a release's Deployment.
func DeploymentPath(release string) string {
	return "/apis/apps/v1/namespaces/" + path.Dir(release) + "/deployments/" + path.Base(release)
}

// ClaimPath returns the path of a release's PersistentVolumeClaim.
func ClaimPath(release string) string {
	return "/api/v1/namespaces/" + path.Dir(release) + "/persistentvolumeclaims/" + path.Base(release)
}

func renderChart(name string, values object) string {
	manifest := "---\n{apiVersion: apps/v1, kind: Deployment, metadata: {name: " + name + "}, spec: {replicas: 1}}\n"
	if values["claim"] == true {
		manifest += "---\n{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: " + name + "}}\n"
	}
	if crd, has := values["crd"].(string); has {
		manifest += "---\n{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: " + crd + "}}\n"
	}
	return manifest
}

func metadataOf(release string) object {
	namespace, name := path.Dir(release), path.Base(release)
	return object{"name": name, "namespace": namespace, "uid": release,
		"annotations": object{"meta.helm.sh/release-namespace": namespace, "meta.helm.sh/release-name": name}}
}

// upgradeClaim creates or deletes a release's claim as Helm does.
func (c *Cluster) upgradeClaim(release string, values object) {
	place := ClaimPath(release)
	isKept := decode.Inside(c.Objects[place], "metadata", "annotations", "helm.sh/resource-policy") == "keep"
	switch {
	case values["claim"] == true && c.Objects[place] == nil:
		c.Objects[place] = object{"metadata": metadataOf(release)}
	case values["claim"] != true && decode.Inside(c.Objects[ReleasePath(release)], "hasClaim") == true && !isKept:
		delete(c.Objects, place)
	}
}

// applyAnnotations is a server-side apply of the only manager of the keep policy.
func (c *Cluster) applyAnnotations(place, manager string, body object) (int, any) {
	if refusal := c.Machines["cp1"].Answers["refuses_annotations"]; refusal != "" {
		return 403, object{"message": refusal}
	}
	const key = "helm.sh/resource-policy"
	policy := decode.Inside(body, "metadata", "annotations", key)
	var entries any
	if policy != nil {
		entries = []any{object{"manager": manager, "fieldsV1": object{"f:metadata": object{"f:annotations": object{"f:" + key: object{}}}}}}
	}
	metadata := object{"annotations": object{key: policy}, "managedFields": entries}
	c.Objects[place] = decode.Patch(c.Objects[place], object{"metadata": metadata})
	return 200, c.Objects[place]
}

// HelmUpgrade writes a revision of a release.
func (c *Cluster) HelmUpgrade(release, version string, values object) {
	c.upgradeClaim(release, values)
	var packed bytes.Buffer
	zipped := gzip.NewWriter(&packed)
	manifest := renderChart(path.Base(release), values)
	Must(c.T, json.NewEncoder(zipped).Encode(object{"version": 1, "info": object{"status": "deployed"}, "config": values,
		"chart": object{"metadata": object{"version": version}}, "manifest": manifest}))
	Must(c.T, zipped.Close())
	twice := base64.StdEncoding.EncodeToString(base64.StdEncoding.AppendEncode(nil, packed.Bytes()))
	c.Objects[ReleasePath(release)] = object{"data": object{"release": twice}, "hasClaim": values["claim"] == true}
}

// Scale sets the replicas of a release's Deployment, whose pods are Ready at once.
func (c *Cluster) Scale(release, manager string, count int) {
	c.Objects[DeploymentPath(release)] = decode.Patch(ownedBy(manager, "replicas", count), object{"metadata": metadataOf(release),
		"status": object{"replicas": count, "updatedReplicas": count, "availableReplicas": count}})
}

// ApplyCRD forces the versions of a CRD.
func (c *Cluster) ApplyCRD(name, manager string, versions any) {
	c.Objects[CRDs+name] = ownedBy(manager, "versions", versions)
}

func ownedBy(manager, field string, value any) object {
	entry := object{"manager": manager, "operation": "Apply", "fieldsV1": object{"f:spec": object{"f:" + field: object{}}}}
	return object{"metadata": object{"managedFields": []any{entry}}, "spec": object{field: value}}
}

// installAddons does what the first boot does with a machine's files, or what its job does.
func (c *Cluster) installAddons(m *Machine, job *change.NodeConf) {
	conf, err := change.ParseNodeConf(m.Files[plan.ConfFile].Text)
	Must(c.T, err)
	manager, kept := "kubectl", ""
	if job != nil {
		manager = "kubectl-muster"
		kept = job.Text("kept_replicas")
	}
	for i, row := range conf.Rows("ADDON_NAMES", "ADDON_NAMESPACES", "ADDON_FILES", "ADDON_VALUES", "ADDON_CHARTS") {
		if job != nil && !slices.Contains(job.List("addons"), strconv.Itoa(i)) {
			continue
		}
		if row[1] == "" {
			c.applyManifest(m.Files[row[2]].Text, manager)
			continue
		}
		release := row[1] + "/" + row[0]
		values := parseValues(m.Files[row[3]].Text)
		c.HelmUpgrade(release, row[4][strings.LastIndex(row[4], ":")+1:], values) // a chart from a URL has no version here
		if !strings.Contains(kept, "Deployment/"+release+"=") {
			c.Scale(release, "helm", 1)
		}
	}
}

func parseValues(text string) object {
	values := object{}
	for _, document := range decode.Objects([]byte(text)) {
		maps.Copy(values, document)
	}
	return values
}

// renderCharts answers render_chart with the objects of all charts in its archive.
func (c *Cluster) renderCharts(archive []byte) change.ObservedState {
	var zipped bytes.Buffer
	writer := gzip.NewWriter(&zipped)
	_, err := writer.Write(archive)
	Must(c.T, errors.Join(err, writer.Close()))
	files := unpack(c.T, zipped.Bytes())
	conf, err := change.ParseNodeConf(files[plan.ConfFile[1:]])
	Must(c.T, err)
	var manifest string
	for _, row := range conf.Rows("ADDON_NAMES", "ADDON_VALUES") {
		manifest += renderChart(row[0], parseValues(files[strings.TrimPrefix(row[1], "/")]))
	}
	return change.ObservedState{"manifest": manifest}
}

func (c *Cluster) applyManifest(text, manager string) {
	for _, o := range decode.Objects([]byte(text)) {
		if o["kind"] == "CustomResourceDefinition" {
			c.ApplyCRD(decode.Free{V: o}.Text("metadata", "name"), manager, decode.Inside(o, "spec", "versions"))
		}
	}
}

// answerForAddons returns the code 0 for any other request.
func (c *Cluster) answerForAddons(request *http.Request, body object) (int, any) {
	place, query := request.URL.Path, request.URL.Query()
	resource := path.Base(path.Dir(place))
	release, _, isOfHelm := strings.Cut(strings.TrimPrefix(query.Get("labelSelector"), "name="), ",owner=helm")
	switch {
	case place == "/api/v1":
		return 200, object{"resources": []object{{"name": "persistentvolumeclaims", "kind": "PersistentVolumeClaim", "namespaced": true}}}
	case place == "/apis/apps/v1":
		return 200, object{"resources": []object{{"name": "deployments", "kind": "Deployment", "namespaced": true}}}
	case place == "/apis/apiextensions.k8s.io/v1":
		return 200, object{"resources": []object{{"name": "customresourcedefinitions", "kind": "CustomResourceDefinition"}}}
	case place == "/apis/apps/v1/deployments", place == "/apis/apps/v1/statefulsets", place == "/api/v1/namespaces",
		place == "/api/v1/persistentvolumeclaims":
		return 200, object{"items": c.collection(request)}
	case isOfHelm && c.Objects[place+"/sh.helm.release.v1."+release] == nil:
		return 200, object{}
	case isOfHelm:
		return 200, object{"items": []any{c.Objects[place+"/sh.helm.release.v1."+release]}}
	case query.Has("dryRun") && query.Has("fieldManager"):
		return c.tryApply(decode.Free{V: c.Objects[place]}, query.Get("fieldManager"), body)
	case request.Method == http.MethodDelete && (resource == "persistentvolumeclaims" || resource == "namespaces"):
		delete(c.Objects, place)
		return 200, object{}
	case query.Get("fieldManager") == "muster-keep":
		return c.applyAnnotations(place, "muster-keep", body)
	}
	return 0, nil
}

func conflict(manager, field string) (int, any) {
	cause := object{"reason": "FieldManagerConflict", "message": `conflict with "` + manager + `"`, "field": field}
	return 409, object{"details": object{"causes": []object{cause}}}
}

func (c *Cluster) tryApply(live decode.Free, manager string, body object) (int, any) {
	for field, owner := range c.Conflicts {
		if body["kind"] == "Deployment" {
			return conflict(owner, field)
		}
	}
	for _, entry := range live.Below("metadata", "managedFields").Items() {
		spec, _ := decode.Inside(live.V, "spec").(object)
		for field, value := range spec {
			if owner := entry.Text("manager"); owner != manager && fmt.Sprint(value) != fmt.Sprint(decode.Inside(body, "spec", field)) {
				return conflict(owner, ".spec."+field)
			}
		}
	}
	return 200, live.V
}

// callForAddons answers the calls of addon-calls.sh.
func (c *Cluster) callForAddons(m *Machine, function string, data []byte) change.ObservedState {
	switch function {
	case "addon_file":
		for file, f := range m.Files {
			if strings.Contains(file, "/manifests/") &&
				bytes.HasPrefix(data, []byte(plan.FileDigest(node.File{Contents: []byte(f.Text)}))) {
				return change.ObservedState{"file": f.Text}
			}
		}
	case "render_chart":
		if failure := m.Answers["render_failure"]; failure != "" {
			return change.ObservedState{"failure": failure}
		}
		return c.renderCharts(data)
	case "resume_first_boot":
		m.Put(templates.SetUp, "done")
		c.Note(m.name(), function)
	case "report_addon_failure":
		m.Put(AddonFailure, string(data))
	case "clear_addon_failure":
		delete(m.Files, AddonFailure)
	case "pause_first_boot":
		c.Note(m.name(), function)
	}
	return change.ObservedState{"at_addons": m.Answers["at_addons"], "installed": m.Answers["installed"], "cni": "done",
		"finished": m.Files[templates.SetUp].Text, "kept_crds": m.Answers["kept_crds"]}
}
