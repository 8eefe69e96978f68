package apply

import (
	"testing"

	"muster/internal/operate/apply/change"
	"muster/internal/plan"
	"muster/templates"
	"muster/test/support/fake"
)

func TestWhatAPlanNotices(t *testing.T) {
	t.Parallel()
	answer := func(question, text string) func(*fakeCluster) {
		return func(c *fakeCluster) { c.AnswerAll(question, text) }
	}
	etcd := func(tag string) func(*fakeCluster) {
		return func(c *fakeCluster) { c.Machines["cp1"].Answers["image:etcd"] = "registry.k8s.io/etcd:" + tag }
	}
	lose := func(file string) func(*fakeCluster) {
		return func(c *fakeCluster) { delete(c.Machines["w1"].Files, file) }
	}
	for name, test := range map[string]struct {
		before     func(*fakeCluster)
		spec, want string
		names      []string
	}{
		"etcd would skip a version": {before: etcd("3.4.30-0"), spec: newer, want: "refused: etcd skips no minor version"},
		"etcd is newer": {before: etcd("3.6.5-0"), spec: "kubernetes: {etcd: {extraArgs: {log-level: warn}}}",
			want: "refused: etcd is v3.6.5"},
		"etcd lacks its patch": {before: etcd("3.5.21-0"), want: "refused: etcd needs",
			spec: "kubernetes: {patches: {ClusterConfiguration: {etcd: {local: {imageTag: 3.6.5-0}}}}}"},
		"old API server": {before: func(c *fakeCluster) { c.Machines["cp1"].RunPods("v1.30.1") }, want: "refused: .*1.31 or later"},
		"edited kubelet": {before: answer("edited", change.KubeletConfigFile), spec: newer, want: "w1 +refused: .*written manually"},
		"edited scheduler": {before: answer("edited", "/etc/kubernetes/manifests/kube-scheduler.yaml"), spec: newFlag,
			want: "refused: .*written manually"},
		"edits that stay": {before: answer("edited", "/etc/kubernetes/manifests/etcd.yaml "+change.KubeletConfigFile), spec: newFlag,
			want: succeeds},
		"first boot":     {before: lose(templates.SetUp), want: "w1 .*its first boot has not ended"},
		"not of Muster":  {before: lose(plan.ConfFile), want: "w1 .*Muster has not set it up"},
		"other names":    {spec: fake.NodesNamed("cp7 w1"), want: "none of the spec's control planes"},
		"add-on for one": {spec: "manifests: [./addon.yaml]", names: []string{"cp1"}, want: "not applied: the add-on"},
		"unfinished trial": {before: func(c *fakeCluster) { c.stopAt("cp1 control-plane", newFlag) }, names: []string{"w1"},
			want: "refused: .*left this unfinished"},
		"foreign member": {before: func(c *fakeCluster) { c.Members[1]["name"] = "old" }, spec: newFlag,
			want: "refused: etcd has the members"},
		"external etcd": {want: succeeds, before: func(c *fakeCluster) {
			c.AnswerAll("etcd", "")
			c.editMap(newClusterWideState().kubeadm, object{"etcd": object{"external": object{"endpoints": []any{"https://etcd:2379"}}}})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t)
			if test.before != nil {
				test.before(c)
			}
			says(t, c.to(Config{Common: dryRun, Names: test.names}, test.spec), test.want)
		})
	}
}

func TestKeptConfigMapStays(t *testing.T) {
	c := start(t)
	c.SetKubeadmConfig(c.KubeadmConfig() + `scheduler: {extraArgs: [{name: v, value: "9"}]}`)
	says(t, c.to(keep("kubeadm-config"), newFlag), "keep as it is in kubeadm-config", succeeds)
	says(t, c.KubeadmConfig(), `"9"`)
}
