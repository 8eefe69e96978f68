package rolling

import (
	"encoding/json"
	"fmt"
	"testing"

	"muster/internal/operate/kubeapi"
)

func TestWhichHostPathsHoldData(t *testing.T) {
	for path, holdsData := range map[string]bool{
		"/etc/localtime": false, "/usr/share/zoneinfo/UTC": false, "/lib/modules": false, "/run/agent": false, "/var/run/x": false,
		"/var/lib/kubelet": false, "/var/lib/kubelet/plugins/driver.longhorn.io/": false, "/data/kubelet/plugins": false,
		"/srv/wiki": true, "/var/lib/longhorn": true, "/etcd": true, "/library": true, "/etc/../srv": true, "/var/lib/kubelets": true,
	} {
		var pod kubeapi.Pod
		text := fmt.Appendf(nil, `{"spec": {"volumes": [{"name": "v", "hostPath": {"path": %q}}],
			"containers": [{"volumeMounts": [{"name": "v"}]}]}}`, path)
		if err := json.Unmarshal(text, &pod); err != nil {
			t.Fatal(err)
		}
		if got := WritableHostPaths(pod); (len(got) > 0) != holdsData {
			t.Errorf("%s: the paths with data are %v", path, got)
		}
	}
}
