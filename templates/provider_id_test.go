//go:build consumers

package templates

import (
	"strings"
	"testing"
)

const serverUUID = "11111111-2222-4333-8444-555555555555"

// metadataService plays the metadata services of all clouds. It listens on the loopback interface of the machine's own
// network, which has no way out.
const metadataService = `import http.server, os
TOKEN, GOOGLE = ("X-aws-ec2-metadata-token", "for-tests=="), ("Metadata-Flavor", "Google")
PAGES = {
    "PUT /latest/api/token": (TOKEN[1], ("X-aws-ec2-metadata-token-ttl-seconds", "60")),
    "GET /latest/meta-data/placement/availability-zone": ("eu-west-1a", TOKEN),
    "GET /latest/meta-data/instance-id": ("i-0abc", TOKEN),
    "GET /computeMetadata/v1/project/project-id": ("shop", GOOGLE),
    "GET /computeMetadata/v1/instance/zone": ("projects/7/zones/us-east1-b", GOOGLE),
    "GET /computeMetadata/v1/instance/name": ("w1", GOOGLE),
    "GET /hetzner/v1/metadata/instance-id": (os.environ.get("ANSWER", "42"), None),
    "GET /metadata/v1/id": ("43\n", None),
    "GET /openstack/2012-08-10/meta_data.json":
        ('{"meta": {"a": "}", "uuid": "00000000-0000-0000-0000-000000000000"}, "uuid": "` + serverUUID + `"}', None),
}
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        text, header = PAGES[self.command + " " + self.path]
        self.send_response(200 if not header or self.headers[header[0]] == header[1] else 401)
        self.end_headers()
        self.wfile.write(text.encode())
    do_PUT = do_GET
server = http.server.socketserver.TCPServer(("169.254.169.254", 80), Handler)
if not os.fork():
    server.serve_forever()
`

func TestProviderID(t *testing.T) {
	t.Parallel()
	const (
		serves = "ip link set lo up; ip address add 169.254.169.254/32 dev lo; python3 /srv/metadata.py"
		dropIn = "etc/systemd/system/kubelet.service.d/11-muster-provider-id.conf"
	)
	for name, c := range map[string]struct{ cloud, before, want string }{
		"ec2":          {"ec2", serves, "aws:///eu-west-1a/i-0abc"},
		"gce":          {"gce", serves, "gce://shop/us-east1-b/w1"},
		"hetzner":      {"hetzner", serves, "hcloud://42"},
		"digitalocean": {"digitalocean", serves, "digitalocean://43"},
		"openstack":    {"openstack", serves, "openstack:///" + serverUUID},
		"config drive": {"openstack", "echo " + serverUUID + " >/var/lib/cloud/data/instance-id", "openstack:///" + serverUUID},
		"no answer":    {"hetzner", "export ANSWER=; " + serves, ""},
		"another page": {"hetzner", "export ANSWER='<p>Log in</p>'; " + serves, ""},
		"seed ISO":     {"ec2", "echo DataSourceNoCloud >/var/lib/cloud/instance/datasource; " + serves, ""},
		"QEMU":         {"ec2", "echo ignition.platform.id=qemu >/run/proc-cmdline; " + serves, ""},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, []string{"prepare/provider-id"}, "HTTP_PROXY=http://127.0.0.1:1 CLOUD="+c.cloud+"\n")
			m.write("srv/metadata.py", metadataService, 0o644)
			out := m.mustShell("mkdir -p /var/lib/cloud/{data,instance}; " + c.before + "; " + runPrepare + "; " + runPrepare)
			wantTexts(t, out, "nothing to do")
			if c.want != "" {
				wantTexts(t, m.read(dropIn), " --provider-id="+c.want+"\"\n")
			} else if m.exists(dropIn) || !strings.Contains(m.readOutside("console"), "has given this machine no ID") {
				t.Errorf("the machine has an ID, or does not say that it has none:\n%s", out)
			}
		})
	}
}
