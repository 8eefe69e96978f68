package rolling

import (
	"net/url"
	"testing"

	"muster/internal/operate/kubeapi"
)

func TestSelectorOfAnOperatorAlsoFindsItsOtherPods(t *testing.T) {
	pod := func(name, part string) kubeapi.Pod {
		labels := map[string]string{"app": name, "k8s-app": part, "app.kubernetes.io/name": "db", "role": "primary"}
		return kubeapi.Pod{Metadata: kubeapi.Metadata{Name: name, Labels: labels}}
	}
	for want, pods := range map[string][]kubeapi.Pod{
		"app.kubernetes.io/name=db,k8s-app=server": {pod("db-1", "server")},
		"app.kubernetes.io/name=db":                {pod("db-1", "server"), pod("db-2", "proxy")},
		"":                                         {{}},
	} {
		if got := guessPodSelector(pods).Query(); got != url.QueryEscape(want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
