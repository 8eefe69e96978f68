package fake

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/websocket"

	"muster/internal/decode"
	"muster/internal/operate/kubeapi"
)

func (c *Cluster) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	if path.Base(request.URL.Path) == "exec" {
		websocket.Server{Handler: c.serveExecWithNonce}.ServeHTTP(w, request)
		return
	}
	c.Requests.Add(1)
	var body object
	_ = json.NewDecoder(request.Body).Decode(&body) // most have none
	c.Lock()
	defer c.Unlock()
	if c.killed {
		w.WriteHeader(http.StatusUnauthorized) // gen would repeat a request without an answer
		return
	}
	c.publish(fmt.Sprintln(body))
	c.catchUp()
	if c.OnRequest != nil {
		c.OnRequest(request.URL.Path)
	}
	c.noteRequest(request, body)
	c.beforeRequest(request)
	code, answer := c.answer(request, body)
	w.WriteHeader(code)
	text, err := json.Marshal(answer)
	Must(c.T, err)
	if log, is := answer.([]byte); is {
		text = log
	}
	if request.URL.Path != Lease { // a slow host renews it more often
		c.ObjectBytes += len(text)
	}
	_, _ = w.Write(text) // gen may have gone
}

// RoundTrip answers without a connection.
func (c *Cluster) RoundTrip(request *http.Request) (*http.Response, error) {
	if err := context.Cause(request.Context()); err != nil {
		return nil, err
	}
	recorder := httptest.NewRecorder()
	c.ServeHTTP(recorder, request)
	return recorder.Result(), nil
}

func (c *Cluster) publish(text string) {
	if !c.Forgets {
		c.Public.WriteString(text)
	}
}

// collections are the resources that can be listed.
var collections = []string{"pods", "daemonsets", "persistentvolumes", "volumeattachments", "poddisruptionbudgets", "csidrivers",
	"services"}

func (c *Cluster) answer(request *http.Request, body object) (int, any) {
	place, name := request.URL.Path, path.Base(request.URL.Path)
	if answer := c.answerForCrowd(request); answer != nil {
		return 200, answer
	}
	if code, answer := c.answerForAddons(request, body); code != 0 {
		return code, answer
	}
	if name == "eviction" && c.OnEviction != nil {
		if code, answer := c.OnEviction(path.Base(path.Dir(place)), request.URL.Query().Has("dryRun")); code != 0 {
			return code, answer
		}
	}
	switch {
	case c.isForAnother(place, body):
		return 409, nil
	case strings.HasPrefix(place, "/api/v1/nodes") && request.Method == http.MethodDelete && c.Machines[name] != nil:
		c.noteStoppedEndpoints(name)
		delete(c.Machines, name)
		c.Note("delete", name)
		return 200, nil
	case strings.HasPrefix(place, "/api/v1/nodes"):
		return c.nodes(name, body)
	case name == "eviction" && (c.Budget || !c.budgetsAllow([]string{path.Base(path.Dir(place))})):
		return 429, object{"message": "it would violate the pod's disruption budget"}
	case name == "eviction":
		if !request.URL.Query().Has("dryRun") {
			c.evict(path.Dir(place), path.Base(path.Dir(place)))
			c.Note("evict", path.Base(path.Dir(place)))
		}
		return 201, nil
	case name == "status" && c.ProtectsPodStatus:
		return 403, object{"message": "denied by a policy"}
	case name == "status" && request.Method == http.MethodPatch && strings.HasPrefix(place, DefaultPods):
		c.patchPodStatus(path.Base(path.Dir(place)), body)
		return 200, nil
	case request.Method == http.MethodPost:
		place += "/" + decode.Free{V: body}.Text("metadata", "name")
		if c.Objects[place] != nil {
			return 409, nil
		}
		c.Objects[place] = object{"status": object{"phase": "Running"}}
		if c.InPodNetwork != nil && decode.Inside(body, "spec", "hostNetwork") == false {
			c.Objects[place] = object{"status": c.InPodNetwork}
		}
	case place == "/api/v1/events":
		return 200, object{"items": c.eventsOf(strings.TrimPrefix(request.URL.Query().Get("fieldSelector"), "involvedObject.uid="))}
	case slices.Contains(collections, name) || place == bindings:
		return 200, page(request, c.collection(request))
	case c.Objects[place] == nil:
		return 404, nil
	case request.Method == http.MethodDelete && strings.Contains(fmt.Sprint(c.Objects[place]), "kind:DaemonSet"):
		c.revision++
		c.Objects[place] = decode.Patch(c.Objects[place], object{"metadata": object{"uid": fmt.Sprint(c.revision)}})
		c.Note("restart", name)
		if node, isProxy := strings.CutPrefix(place, ProxyPods); isProxy && c.Machines[node] != nil {
			c.restartProxy(c.Machines[node])
		} else if isProxy {
			delete(c.Objects, place)
			return 200, nil
		}
	case request.Method == http.MethodDelete && body["gracePeriodSeconds"] == 0.0 && strings.Contains(place, "/default/pods/"):
		delete(c.Objects, place)
		c.Note("kill", name)
		return 200, nil
	case request.Method == http.MethodDelete:
		delete(c.Objects, place)
	}
	if body != nil {
		revision := []string{"metadata", "resourceVersion"}
		if read := (decode.Free{V: body}).Text(revision...); read != "" && read != decode.Inside(c.Objects[place], revision...) {
			return 409, nil
		}
		c.revision++
		c.Objects[place] = decode.Patch(decode.Patch(c.Objects[place], body),
			object{"metadata": object{"resourceVersion": fmt.Sprint(c.revision)}})
	}
	return 200, c.Objects[place]
}

// isForAnother reports whether a request has the UID of an earlier object with that name, or an old version of a Node.
func (c *Cluster) isForAnother(place string, body object) bool {
	differs := func(has string, keys ...string) bool {
		wanted := decode.Free{V: body}.Text(keys...)
		return wanted != "" && has != "" && wanted != has
	}
	if m := c.Machines[strings.TrimPrefix(place, "/api/v1/nodes/")]; m != nil {
		has := m.Node.Metadata
		return differs(has.UID, "preconditions", "uid") || differs(has.ResourceVersion, "metadata", "resourceVersion")
	}
	uid := decode.Free{V: c.Objects[strings.TrimSuffix(place, "/eviction")]}.Text("metadata", "uid")
	return differs(uid, "preconditions", "uid") || differs(uid, "deleteOptions", "preconditions", "uid")
}

// page returns the part of a list that a request asks for with limit and continue.
func page[T any](request *http.Request, items []T) object {
	limit, _ := strconv.Atoi(request.URL.Query().Get("limit")) // both are optional
	first, _ := strconv.Atoi(request.URL.Query().Get("continue"))
	items = items[min(first, len(items)):]
	if limit == 0 || len(items) <= limit {
		return object{"items": items}
	}
	return object{"items": items[:limit], "metadata": object{"continue": strconv.Itoa(first + limit)}}
}

func hasLabels(item decode.Free, selector string) bool {
	for term := range strings.SplitSeq(selector, ",") {
		if label, value, _ := strings.Cut(term, "="); item.Text("metadata", "labels", label) != value {
			return false
		}
	}
	return true
}

func (c *Cluster) collection(request *http.Request) (items []any) {
	selector := request.URL.Query().Get("labelSelector")
	_, node, byNode := strings.Cut(request.URL.Query().Get("fieldSelector"), "=")
	var places []string
	for place, stored := range c.Objects {
		item := decode.Free{V: stored}
		if strings.Contains(request.URL.Path, "/namespaces/") && path.Dir(place) != request.URL.Path {
			continue
		}
		if (!byNode || item.Text("spec", "nodeName") == node) && hasLabels(item, selector) &&
			path.Base(path.Dir(place)) == path.Base(request.URL.Path) {
			places = append(places, place)
		}
	}
	slices.Sort(places)
	for _, place := range places {
		items = append(items, c.Objects[place])
		if request.Method == http.MethodDelete {
			delete(c.Objects, place)
			if place == ProxyPods+node {
				c.restartProxy(c.Machines[node])
			}
		}
	}
	return items
}

func (c *Cluster) nodes(name string, patch object) (int, any) {
	if name == "nodes" {
		var items []kubeapi.Node
		for _, name := range slices.Sorted(maps.Keys(c.Machines)) {
			items = append(items, c.Machines[name].Node)
		}
		return 200, object{"items": items}
	}
	m := c.Machines[name]
	if m == nil {
		return 404, nil
	}
	text, _ := json.Marshal(patch)
	Must(c.T, json.Unmarshal(text, &m.Node))
	labels, _ := decode.Inside(patch, "metadata", "labels").(object)
	maps.DeleteFunc(m.Node.Metadata.Labels, func(key, _ string) bool {
		value, isPatched := labels[key]
		return isPatched && value == nil
	})
	annotations, _ := decode.Inside(patch, "metadata", "annotations").(object)
	maps.DeleteFunc(m.Node.Metadata.Annotations, func(key, _ string) bool {
		value, isPatched := annotations[key]
		return isPatched && value == nil
	})
	if value, isPatched := annotations[baseline]; isPatched {
		if !m.atGate {
			m.beganWorse = c.loss(m)
		}
		m.atGate = value != nil
	}
	if strings.Contains(string(text), "unschedulable") {
		m.Node.Spec.Unschedulable = decode.Inside(patch, "spec", "unschedulable") == true
		m.cordonedNow = false
		if m.Node.Spec.Unschedulable {
			c.beforeCordon(m)
		}
		c.Note(name, "cordoned", m.Node.Spec.Unschedulable)
	}
	return 200, m.Node
}
