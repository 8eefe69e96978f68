package decode

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// TestValuesAsHelm of test/e2e/charts compares such files with the real Helm.
func TestHelmValues(t *testing.T) {
	bomb := "k0: &k0 [1, 1]\n"
	for i := range 40 {
		bomb += fmt.Sprintf("k%d: &k%[1]d [*k%d, *k%[2]d]\n", i+1, i)
	}
	for text, want := range map[string]string{
		"":                             `{}`,
		"---\n# nothing\n":             `{}`,
		"\ufeff---\r\na: |\r\n  b\r\n": `{"a":"b\n"}`,
		"\xff\xfea\x00:\x00 \x001\x00": `{"a":1}`,
		"a: [yes, 'yes', Off, 0644, 1.10, 2026-01-02, ~]": `{"a":[true,"yes",false,420,1.1,"2026-01-02",null]}`,
		"80: a\nb: 1\nb: 2":                         `{"80":"a","b":2}`,
		"a: &a {b: 1, c: 1}\nd: {<<: *a, c: 2}":     `{"a":{"b":1,"c":1},"d":{"b":1,"c":2}}`,
		"a: {b: 1, c: 1}\n---\na: {c: null}\n---\n": `{"a":{"b":1,"c":null}}`,
		"a: 1\n---\n- b":                            "3:1 the values of a chart are a mapping",
		"a: {{ .Values.b }}":                        "1:5 this cannot be a key",
		"a: caf\xe9":                                "1:7 the byte 0xe9 is not UTF-8",
		"a: .inf":                                   "1:4 Helm cannot read this number",
		"a: ENC[AES256_GCM,x]\nsops: {mac: x}":      "1:1 the file is encrypted with SOPS",
		"a: &a [*a]":                                "1:8 this alias is recursive, or nests lists and mappings more than 100 levels deep",
		bomb:                                        "more than 1000000 values",
	} {
		values, mistake := ParseHelmValues([]byte(text))
		got, _ := json.Marshal(values)
		if mistake != nil {
			got = fmt.Appendf(nil, "%d:%d %s", mistake.Line, mistake.Column, mistake.Message)
		}
		if !strings.HasSuffix(string(got), want) {
			t.Errorf("%.60q gives %s, want %s", text, got, want)
		}
	}
}
