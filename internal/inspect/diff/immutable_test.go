package diff_test

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/inspect/diff"
	"muster/internal/outdir"
)

// withSettings runs gen's stages on the spec with other settings in place of its version.
func withSettings(t *testing.T, settings string) *generate.Result {
	t.Helper()
	workload := "apiVersion: apps/v1\nkind: DaemonSet\nmetadata: {name: %s}\nspec: {minReadySeconds: %d}\n"
	files := map[string]string{
		"a.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n", "weave.yaml": fmt.Sprintf(workload, "weave-net", 1),
		"router.yaml": fmt.Sprintf(workload, "kube-router", 1), "it's new.yaml": fmt.Sprintf(workload, "kube-router", 2),
	}
	if !strings.Contains(settings, "version:") {
		settings += "\n  kubernetes: {version: v1.34.4}"
	}
	text := strings.NewReplacer("kubernetes: {version: v1.34.4}", settings, ", profile: flatcar-containerd", "").Replace(spec)
	var problems problem.List
	r, err := generate.From(generate.Source{Name: "cluster.yaml", Text: []byte(text), ReadFile: func(path string, _ int64) ([]byte, error) {
		if text, found := files[filepath.Base(path)]; found {
			return []byte(text), nil
		}
		return nil, fs.ErrNotExist
	}}, generate.ForTests(), &problems)
	if err != nil || problems.Failed() {
		t.Fatal(err, problems.Sorted())
	}
	return r
}

// TestWhatARunningClusterCanTake: a change that would break it gets a warning and no command. Every other
// change of an add-on gets its command.
func TestWhatARunningClusterCanTake(t *testing.T) {
	const (
		manifest = "\n  manifests: [./a.yaml]"
		pool     = "pools: [{name: p, role: worker, maxNodes: 3, labels: {%s}}]"
		label    = "node-restriction.kubernetes.io/payments: "
	)
	networking := func(s string) string { return "kubernetes: {version: v1.34.4, networking: {" + s + "}}" + manifest }
	version := func(v string) string { return "kubernetes: {version: " + v + "}" + manifest }
	for _, c := range []struct{ was, is, warning, printed string }{
		{is: manifest, printed: "kubectl apply .*addons/00.yaml"},
		{was: "cni: {cilium: {}}", is: "cni: {cilium: {values: {debug: {enabled: true}}}}", printed: "helm upgrade cilium"},
		{was: "cni: {manifests: [./router.yaml]}", is: `cni: {manifests: ["./it's new.yaml"]}`, printed: "kubectl apply .*new.yaml"},
		{is: version("v1.35.1, proxy: {mode: ipvs}"),
			printed: "(?s)Kubernetes was v1.34.4 and is v1.35.1 now.*docs/operate/upgrade.md.*kubectl apply"},
		{is: version("v1.34.5"), printed: "Kubernetes was v1.34.4 and is v1.34.5 now"},
		{was: fmt.Sprintf(pool, ""), is: fmt.Sprintf(pool, label+"a"), printed: "pool p"},

		{is: networking("podSubnet: 10.50.0.0/16"), warning: "podSubnet was 10.244.0.0/16 and is 10.50.0.0/16 now"},
		{is: networking("serviceSubnet: 10.50.0.0/16"), warning: "serviceSubnet was 10.96.0.0/12 and is 10.50.0.0/16 now"},
		{is: networking("dnsDomain: k8s.test"), warning: "dnsDomain was cluster.local and is k8s.test now"},
		{is: "cni: {cilium: {}}", warning: "the CNI plugin was flannel and is cilium now"},
		{was: "cni: {cilium: {}}", warning: "the CNI plugin was cilium and is flannel now"},
		{was: "cni: {cilium: {}}", is: "cni: {calico: {}}", warning: "the CNI plugin was cilium and is calico now"},
		{was: "cni: {none: {}}", warning: "the CNI plugin was none and is flannel now"},
		{was: `cni: {manifests: ["./it's new.yaml"]}`, is: "cni: {manifests: [./weave.yaml]}", warning: "was kube-router and is weave-net"},
		{is: "cni: {flannel: {backend: host-gw}}", warning: "flannel's backend was vxlan and is host-gw now"},
		{is: version("v1.33.4"), warning: "a downgrade from v1.34.4 to v1.33.4"},
		{is: version("v1.34.2"), warning: "a downgrade"},
		{is: version("v1.35.1"), warning: `proxy.mode was ipvs and is nftables now.*; set proxy: \{mode: ipvs\}`},
		{is: version("v1.36.1, proxy: {mode: ipvs}"), warning: "was v1.34.4 and is v1.36.1 now, .* upgrade to 1.35 first"},
		{was: fmt.Sprintf(pool, label+"a"), is: fmt.Sprintf(pool, ""), warning: "pool p still gets the label .*payments.*revoke pools/p"},
		{was: fmt.Sprintf(pool, label+"a"), is: fmt.Sprintf(pool, label+"b"), warning: "pool p still gets the label"},
	} {
		dir := filepath.Join(t.TempDir(), "out")
		if _, err := outdir.Write(dir, withSettings(t, c.was).Tree, outdir.Options{}); err != nil {
			t.Fatal(err)
		}
		is := withSettings(t, c.is)
		r := compared(t, dir, is)
		var summary strings.Builder
		if err := diff.PrintSummary(&summary, r, false); err != nil {
			t.Fatal(err)
		}
		if len(r.Warnings) > 1 || (c.warning == "") != (len(r.Warnings) == 0) ||
			!regexp.MustCompile(c.warning).MatchString(strings.Join(r.Warnings, "")) {
			t.Errorf("from %q to %q: the warnings are %q, want %q", c.was, c.is, r.Warnings, c.warning)
		}
		for _, text := range []string{summary.String(), printed(t, r, false)} {
			advice := regexp.MustCompile(`(?m)^  (kubectl|helm) |with kubeadm and kubectl|` + "upgrade.md says")
			if c.warning != "" && (len(r.Commands) > 0 || advice.MatchString(strings.ReplaceAll(text, "\n  +", ""))) {
				t.Errorf("from %q to %q gen advises harm: %q\n%s", c.was, c.is, r.Commands, advice.FindString(text))
			}
		}
		if !regexp.MustCompile(c.printed).MatchString(summary.String()) {
			t.Errorf("from %q to %q: want %q in\n%s", c.was, c.is, c.printed, &summary)
		}
	}
}
