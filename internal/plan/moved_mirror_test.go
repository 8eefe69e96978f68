package plan

import "testing"

func TestMirrorAloneMovesNoFile(t *testing.T) {
	const upstream, first = "https://example.com/v1/a.yaml", "https://192.168.31.5:7481/"
	for _, c := range []struct {
		before, now, chart string
		want               bool
	}{
		{before: upstream, now: first + "example.com/v1/a.yaml", want: true},
		{before: "http://example.com/a.yaml", now: first + "http/example.com/a.yaml", want: true},
		{before: first + "example.com/v1/a.yaml", now: "https://192.168.31.6/example.com/v1/a.yaml", want: true},
		{before: first + "example.com/v1/a.yaml", now: upstream, want: true},
		{before: upstream, now: "https://mirror.example.com/upstream/example.com/v1/a.yaml", want: true},
		{now: first + "example.com/web-1.0.0.tgz", chart: "https://example.com/web:1.0.0", want: true},
		{before: upstream, now: "https://example.com/v2/a.yaml"},
		{before: upstream, now: "https://www.example.com/v1/a.yaml"},
		{before: upstream, now: first + "example.com/v2/a.yaml"},
		{before: "https://10.0.0.1/v1/a.yaml", now: "https://10.0.0.2/v1/a.yaml"},
	} {
		variables := func(url string) func(string) []string {
			all := map[string][]string{"ADDON_URLS": {url}, "ADDON_SHA256": {"digest"}, "ADDON_CHARTS": {c.chart}}
			return func(name string) []string { return all[name] }
		}
		moved := MovedFiles(variables(c.before), variables(c.now))
		if len(moved) != 1 || moved[0].HasOnlyNewMirror(variables(c.before), variables(c.now)) != c.want {
			t.Errorf("%+v: got %v", c, moved)
		}
	}
}
