package templates

import (
	"regexp"
	"testing"
)

func TestIndentedAddsOnlyIndentation(t *testing.T) {
	steps, err := Script(Steps)
	if err != nil {
		t.Fatal(err)
	}
	indentation := regexp.MustCompile(`(?m)^[ \t]+`)
	for i, script := range [][]byte{steps, RenewCertificatesScript(), FetcherScript(), BundleFetcherScript()} {
		got := RestoreIndentation(script)
		if len(got) == len(script) || string(indentation.ReplaceAll(got, nil)) != string(script) {
			t.Errorf("script %d is not the same with indentation:\n%s", i, got)
		}
	}
}
