package kube

import (
	"strings"
	"testing"
)

// answers are what the programs of three versions said about values, in the order 1.17.4, 1.35.12 and 1.37.3: + if they ran, - if they
// ended, and . where it was not asked.
const answers = `
kube-apiserver.runtime-config[] batch/v9=true ---
kube-apiserver.runtime-config[] batch/v1 +++
kube-apiserver.runtime-config[] foo/v1=true ---
kube-apiserver.runtime-config[] api/all ---
kube-apiserver.runtime-config[] api/all=true +++
kube-apiserver.runtime-config[] api/legacy=false +++
kube-apiserver.runtime-config[] api/beta=1 ---
kube-apiserver.runtime-config[] apps/v9/deployments=true +--
kube-apiserver.runtime-config[] apps/v1/Deployments=true +--
kube-apiserver.runtime-config[] apps/v1/deployments=true +++
kube-apiserver.runtime-config[] autoscaling/v2beta2=true ++-
kube-apiserver.runtime-config[] v1/pods=false +++
kube-apiserver.cors-allowed-origins[] * ---
kube-apiserver.cors-allowed-origins[] .* +--
kube-apiserver.cors-allowed-origins[] //example.com(:|$) +++
kube-apiserver.storage-media-type foo +--
kube-apiserver.storage-media-type application/yaml +++
kube-apiserver.show-hidden-metrics-for-version 1.16 +--
kube-apiserver.show-hidden-metrics-for-version 1.34 -+-
kube-apiserver.emulated-version[] kube=1.34 .++
kube-apiserver.emulated-version[] 1.32 .+-
kube-apiserver.emulated-version[] 1.38 .--
kube-apiserver.requestheader-uid-headers X-Uid .--
kube-apiserver.requestheader-uid-headers x-remote-uid,X-Foo .++
kube-apiserver.service-account-issuer foo:bar +++
kube-apiserver.service-account-issuer https://a%zz ---
kube-apiserver.service-account-max-token-expiration 0s +++
kube-apiserver.service-account-max-token-expiration 10m ---
kube-controller-manager.controllers[] -cronjob +++
kube-controller-manager.controllers[] -node-ipam-controller -++
kube-controller-manager.show-hidden-metrics-for-version 1.34 ++-
etcd.listen-metrics-urls[] http://localhost:2381 .++
etcd.listen-metrics-urls[] http://example.com:2381 .--
etcd.listen-metrics-urls[] http://127.0.0.1 .--
etcd.listen-client-urls[] http://127.0.0.1 .-.
etcd.listen-client-urls[] http://127.0.0.1: .+.
etcd.listen-metrics-urls[] http://127.0.0.1:2381/ .-.
etcd.cors http://example.com .-.
etcd.cors http://example.com:80 .+.
etcd.cors *,http://example.com:80 .-.
etcd.cors http://a.com: .+.
etcd.cors http://a.com:80/x .-.
KubeProxyConfiguration.portRange foo -+.
KubeProxyConfiguration.portRange 100 +..
KubeProxyConfiguration.portRange 100-50 -..
KubeProxyConfiguration.portRange 100+50 +..
KubeProxyConfiguration.portRange 0-0 +..
etcd.auto-compaction-retention 30m .++
etcd.auth-token foo .--
EncryptionConfiguration.resources[].providers[].aescbc.keys[].secret MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY= +++
EncryptionConfiguration.resources[].providers[].aescbc.keys[].secret MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWYK ---
EncryptionConfiguration.resources[].providers[].aescbc.keys[].secret MDEyMzQ1Njc4OWFiY2RlZg== +++
EncryptionConfiguration.resources[].providers[].aescbc.keys[].secret <BASE64> ---
EncryptionConfiguration.resources[].providers[].secretbox.keys[].secret MDEyMzQ1Njc4OWFiY2RlZg== ---
EncryptionConfiguration.resources[].resources[] Secrets .--
Policy.rules[].level Metadata +++
Policy.rules[].level metadata ---
Policy.omitStages[] Request ---
Policy.rules[].nonResourceURLs[] healthz ---
Policy.rules[].nonResourceURLs[] /a*b ---
Policy.rules[].resources[].group core +++
Policy.rules[].resources[].group apps/v1 ---
PodSecurityConfiguration.defaults.enforce base .--
PodSecurityConfiguration.defaults.enforce-version 1.24 .--
PodSecurityConfiguration.defaults.enforce-version v1.24.3 .--
PodSecurityConfiguration.defaults.enforce-version latest .++
AuthenticationConfiguration.jwt[].issuer.url http://issuer.example.com .--
`

// TestProgramAnswers compares limits.txt with what the programs said.
func TestProgramAnswers(t *testing.T) {
	for line := range strings.Lines(strings.TrimSpace(answers)) {
		words := strings.Fields(line)
		for i, text := range []string{"v1.17.4", "v1.35.12", "v1.37.3"} {
			version, err := Parse(text)
			if err != nil {
				t.Fatal(err)
			}
			takes := true
			program, _, _ := strings.Cut(words[0], ".")
			for _, limit := range version.Limits(program) {
				takes = takes && (limit.Key != words[0] || limit.Accepts(words[1], true))
			}
			if said := words[2][i]; said != '.' && takes != (said == '+') {
				t.Errorf("%s %s of %s: limits.txt takes it: %t, and the program said %c", words[0], words[1], version, takes, said)
			}
		}
	}
}
