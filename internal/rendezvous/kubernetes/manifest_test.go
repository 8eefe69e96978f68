package kubernetes

import (
	"strings"
	"testing"
)

// pod is a manifest in kubeadm's form, with a folder of the machine at another path in the container.
const pod = `spec:
  containers:
  - command:
    - kube-apiserver
    - --encryption-provider-config-automatic-reload=true
    - --encryption-provider-config=/etc/kubernetes/enc/enc.yaml
    image: example.com/kube-apiserver:v1.35.12
    livenessProbe:
      httpGet:
        path: /livez
    name: kube-apiserver
    volumeMounts:
    - mountPath: /etc/kubernetes
      name: all
    - mountPath: /etc/kubernetes/enc
      name: enc
      readOnly: true
    - mountPath: /etc/kubernetes/en
      name: other
  volumes:
  - hostPath:
      path: /etc/kubernetes
    name: all
  - hostPath:
      path: /srv/keys
      type: DirectoryOrCreate
    name: enc
status: {}
`

func TestManifest(t *testing.T) {
	const flag = "/etc/kubernetes/enc/enc.yaml"
	usual := APIServerManifest{Version: "v1.35.12", EncryptionFlag: flag, EncryptionFile: "/srv/keys/enc.yaml"}
	for what, c := range map[string]struct {
		edits []string
		want  APIServerManifest
	}{
		"as kubeadm writes it": {nil, usual},
		"CRLF":                 {[]string{"\n", "\r\n"}, usual},
		"quotes":               {[]string{"--encryption-provider-config=" + flag, `"--encryption-provider-config=` + flag + `"`}, usual},
		"two arguments":        {[]string{"config=" + flag, "config\n    - " + flag}, usual},
		"as the documentation writes it": {[]string{"- hostPath:\n      path: /srv/keys", "- name: enc # add this\n    hostPath:\n      " +
			"path: /srv/keys", "DirectoryOrCreate\n    name: enc", "DirectoryOrCreate", "mountPath: /etc/kubernetes/enc\n      name: enc",
			"name: enc\n      mountPath: /etc/kubernetes/enc/"}, usual},
		"one file": {[]string{"mountPath: /etc/kubernetes/enc\n", "mountPath: " + flag + "\n", "/srv/keys",
			"/srv/keys/enc.yaml"}, usual},
		"as a comment": {[]string{"- --encryption-provider-config=", "# - --encryption-provider-config="},
			APIServerManifest{Version: "v1.35.12"}},
		"image by digest": {[]string{":v1.35.12", "@sha256:12"},
			APIServerManifest{EncryptionFlag: flag, EncryptionFile: usual.EncryptionFile}},
		"registry at port": {[]string{"example.com/", "example.com:5000/"}, usual},
	} {
		if got := parseManifest(strings.NewReplacer(c.edits...).Replace(pod)); got != c.want {
			t.Errorf("%s: %+v", what, got)
		}
	}
}

func FuzzManifest(f *testing.F) {
	f.Add(pod)
	f.Fuzz(func(t *testing.T, text string) {
		if m := parseManifest(text); (m.EncryptionFlag == "") != (m.EncryptionFile == "") {
			t.Errorf("%+v", m)
		}
	})
}
