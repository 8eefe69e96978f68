package rolling

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"muster/internal/operate/kubeapi"
)

func TestWhichHostPathsHoldData(t *testing.T) {
	for path, holdsData := range map[string]bool{
		"/etc/localtime": false, "/usr/share/zoneinfo/UTC": false, "/lib/modules": false, "/run/agent": false, "/var/run/x": false,
		"/var/lib/kubelet": false, "/var/lib/kubelet/plugins/driver.longhorn.io/": false, "/data/kubelet/plugins": false,
		"/srv/wiki": true, "/var/lib/longhorn": true, "/etcd": true, "/library": true, "/etc/../srv": true, "/var/lib/kubelets": true,
		"/usr/local/var/postgres": true, "/usr/share/nginx/html": true, "/usr/src/app": true, "/usr/local/share/ca-certificates": false,
		"/usr/bin/docker": false, "/usr/src/linux-headers-6.1": false, "/run/media/disk/db": true, "/run/mount": true,
		"/run/mediamtx": false,
		"/dev/sdb":      true, "/dev/disk/by-id/a": true, "/dev/kvm": false, "/etc/pihole DirectoryOrCreate": true,
		"/srv/a.sock Socket":   false,
		"/srv/kubelet/plugins": true, "/var/lib/kubelet/volumes/db": true, "/var/lib/kubelet/pods": false, "/": true,
	} {
		path, kind, _ := strings.Cut(path, " ")
		var pod kubeapi.Pod
		text := fmt.Appendf(nil, `{"spec": {"volumes": [{"name": "v", "hostPath": {"path": %q, "type": %q}}],
			"containers": [{"volumeMounts": [{"name": "v"}]}]}}`, path, kind)
		if err := json.Unmarshal(text, &pod); err != nil {
			t.Fatal(err)
		}
		if got := WritableHostPaths(pod, []string{"/var/lib/kubelet", "/data/kubelet/"}); (len(got) > 0) != holdsData {
			t.Errorf("%s: the paths with data are %v", path, got)
		}
	}
}
