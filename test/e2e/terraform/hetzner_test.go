//go:build e2e

package terraform_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
)

func startHetzner(c *checkout, p *platform) {
	m := newMock(c, p)
	done := object{"id": 1, "status": "success"}
	image := object{"id": 1, "name": "ubuntu-24.04", "type": "system", "status": "available"}
	size := object{"id": 1, "name": "cx23", "architecture": "x86"}
	m.on("GET /images", 200, always(object{"images": []any{image}}))
	m.on("GET /server_types", 200, always(object{"server_types": []any{size}}))
	m.on("GET /ssh_keys", 200, always(object{"ssh_keys": []any{object{"id": 1, "name": "mine"}}}))

	var network, firewall object
	m.on("POST /networks", 201, func(_ *http.Request, body object) any {
		network, body["id"] = body, 1
		return object{"network": network}
	})
	m.on("GET /networks/1", 200, func(*http.Request, object) any { return object{"network": network} })
	m.on("POST /networks/1/actions/add_subnet", 201, func(_ *http.Request, body object) any {
		network["subnets"], body["gateway"] = []any{body}, "10.0.0.1"
		return object{"action": done}
	})
	m.on("POST /firewalls", 201, func(_ *http.Request, body object) any {
		firewall, body["id"] = body, 1
		return object{"firewall": firewall}
	})
	m.on("GET /firewalls/1", 200, func(*http.Request, object) any { return object{"firewall": firewall} })

	servers := map[string]object{}
	m.on("POST /servers", 201, func(_ *http.Request, body object) any {
		id := len(servers) + 1
		server := object{
			"id": id, "name": body["name"], "status": "running", "image": image, "server_type": size,
			"location": object{"name": body["location"]},
			"public_net": object{
				"ipv4": object{"id": id, "ip": fmt.Sprint("198.51.100.", id)}, "ipv6": object{"ip": "2001:db8::/64"},
				"firewalls": []any{object{"id": first(body["firewalls"])["firewall"], "status": "applied"}},
			},
		}
		p.open = nil
		for _, rule := range firewall["rules"].([]any) {
			for _, from := range rule.(object)["source_ips"].([]any) {
				p.open = append(p.open, fmt.Sprint(from, " ", rule.(object)["port"]))
			}
		}
		servers[fmt.Sprint(id)], p.machines[body["name"].(string)] = server, machine{BootsFrom: body["user_data"].(string)}
		return object{"server": server, "action": done}
	})
	m.on("GET /servers/{id}", 200, func(r *http.Request, _ object) any { return object{"server": servers[r.PathValue("id")]} })
	m.on("POST /servers/{id}/actions/attach_to_network", 201, func(r *http.Request, body object) any {
		server := servers[r.PathValue("id")]
		server["private_net"] = []any{object{"network": body["network"], "ip": body["ip"], "mac_address": "86:00:00:00:00:01"}}
		name := server["name"].(string)
		p.machines[name] = machine{BootsFrom: p.machines[name].BootsFrom, Address: body["ip"].(string)}
		return object{"action": done}
	})

	api := httptest.NewServer(m)
	c.t.Cleanup(api.Close)
	c.env = append(c.env, "HCLOUD_ENDPOINT="+api.URL, "HCLOUD_TOKEN="+strings.Repeat("test", 16), "TF_VAR_ssh_key=mine")
}
