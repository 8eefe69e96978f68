package rolling

import (
	"testing"

	"muster/internal/operate/kubeapi"
)

func TestSelectorOfAnOperatorAlsoFindsItsOtherPods(t *testing.T) {
	pod := func(name, part string) kubeapi.Pod {
		labels := map[string]string{"app": name, "k8s-app": part, "app.kubernetes.io/name": "db", "role": "primary"}
		owner := kubeapi.OwnerReference{APIVersion: "example.com/v1", Kind: "Cluster", Name: "db", Controller: true}
		return kubeapi.Pod{Metadata: kubeapi.Metadata{Name: name, Labels: labels, OwnerReferences: []kubeapi.OwnerReference{owner}}}
	}
	r := newGroupReader(nil)
	r.resources["example.com/v1"] = map[string]string{} // the kind is not served, so nothing is read
	for _, step := range []struct {
		pod  kubeapi.Pod
		want map[string]string
	}{
		{pod("db-1", "server"), map[string]string{"app.kubernetes.io/name": "db", "k8s-app": "server"}},
		{pod("db-2", "proxy"), map[string]string{"app.kubernetes.io/name": "db"}},
	} {
		if err := r.resolveOwners(t.Context(), step.pod); err != nil {
			t.Fatal(err)
		}
		got, want := r.sources[r.ownerOf(step.pod)].Pods, podsPath("", kubeapi.LabelSelector{MatchLabels: step.want})
		if got != want {
			t.Errorf("after %s: got %q, want %q", step.pod, got, want)
		}
	}
}
