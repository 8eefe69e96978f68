//go:build consumers

package main

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"muster/internal/spec"
	"muster/test/support/consumer"
)

// probes are values of many kinds, right for some field and wrong for others.
var probes = []any{
	"a", "A", "a.b", "a-b", "Ab_c", "a b", "-a", "9", "0", "644", "0644", "1.2.3.4", "999.1.1.1", "10.1.0.0/16", "10.1.0.5/16", "0.0.0.0/0",
	"default", "::1", "fe80::1", "fd00::/8", "*", "*.a.example", ".a.example", "*a", "10.1.0.0/16,a", "::ffff:1.2.3.4",
	"KubeletConfiguration", "ClusterConfiguration", "JoinConfiguration", "/", "/a/b", "/a/../b", "/a b", "/dev/sda",
	"/dev/disk/by-id/x:1", "./a.yaml", "../a.yaml", "/a.yml", "a.yaml", "a/", "a/b",
	"http://a.example", "HTTPS://a.example:80/x?y=1", "http://a.example/$releasever/", "ftp://a.example/",
	"http://u:p@a.example/", "http://a.example/#f",
	"v1.34.4", "v1.34", "1.34.4", "v0.28.4", "1h30m", "90s", "1.5m", "a.service", "a@b.timer", "x.conf", "52:54:00:12:34:56",
	"52-54-00-12-34-56",
	"root:root", "UTC", "Asia/Shanghai", "America/Argentina/Buenos_Aires", "2027-12-31T00:00:00Z", "2027-12-31T00:00:00.5+01:00",
	"2027-12-31",
	"a=1.2*", "unix:///run/x.sock", "ALL=(ALL) ALL", "eth0.100", "vm.max_map_count", "net.ipv4.conf.eth0/100.rp_filter",
	"DE15B14486CD377B9E876E1A234654DA9A296436",
	strings.Repeat("0", 64), strings.Repeat("a", 64), "registry.example.com:5000/a/b", "a.example:80",
}

// TestConstraintsAreThoseOfTheRules: what the schema demands beyond types refuses nothing that gen takes, and every
// constraint refuses something.
func TestConstraintsAreThoseOfTheRules(t *testing.T) {
	m := testModel(t)
	documents, owners := map[string][]byte{}, map[string]string{}
	done := map[string]bool{}
	for _, e := range m.examples(t) {
		c := e.field.constraint
		if reflect.ValueOf(c).IsZero() || done[e.field.owner] || e.refused {
			continue
		}
		done[e.field.owner] = true
		values := probes
		if c.max > 0 {
			values = []any{c.min - 1, c.min, c.max, c.max + 1}
		}
		for _, value := range values {
			e.parent[e.field.key] = e.field.shape.wrap(value, c.keys != "" || len(c.words) > 0)
			name := fmt.Sprintf("%s: %v", e.path, value)
			documents[name], owners[name] = e.text(t), e.field.owner
		}
	}
	refusing := map[string]bool{}
	for name, complaints := range consumer.JSONSchema(t, spec.JSONSchema, documents) {
		if len(complaints) == 0 {
			continue
		}
		refusing[owners[name]] = true
		if len(errorsOf(check(documents[name]))) == 0 {
			t.Errorf("gen takes %s, the schema says %q", name, complaints)
		}
	}
	for owner := range done {
		if !refusing[owner] {
			t.Errorf("the constraint of %s refuses nothing", owner)
		}
	}
}

// wrap puts a value into the list or map that a field holds; inKey makes it the key.
func (s shape) wrap(value any, inKey bool) any {
	switch {
	case s.kind == list:
		return []any{value}
	case s.kind == table && inKey:
		inner := any("x")
		switch {
		case s.item.kind == blockOf && s.item.structure == reflect.TypeFor[spec.VLAN]():
			inner = map[string]any{"id": 7, "link": "ens33"}
		case s.item.kind == blockOf && s.item.structure == reflect.TypeFor[spec.Ethernet]():
			inner = map[string]any{"dhcp4": true}
		case s.item.kind == blockOf:
			inner = map[string]any{"interfaces": []any{"ens34"}}
		}
		return map[string]any{value.(string): inner}
	default:
		return value
	}
}
