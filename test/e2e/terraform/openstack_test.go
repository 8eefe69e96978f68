//go:build e2e

package terraform_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
)

func startOpenStack(c *checkout, p *platform) {
	m := newMock(c, p)
	api := httptest.NewServer(m)
	c.t.Cleanup(api.Close)
	c.env = append(c.env, "OS_AUTH_URL="+api.URL+"/identity/v3", "OS_USERNAME=test", "OS_PASSWORD=only-for-tests", "OS_DOMAIN_NAME=test",
		"OS_PROJECT_NAME=test", "TF_VAR_external_network=public", "TF_VAR_image=ubuntu", "TF_VAR_flavor=medium")

	var catalog []any
	for service, version := range map[string]string{"network": "v2.0", "image": "v2.0", "compute": "v2.1"} {
		url := api.URL + "/" + service + "/"
		catalog = append(catalog, object{"type": service, "endpoints": []any{object{"interface": "public", "url": url}}})
		m.on("GET /"+service+"/{$}", 200, always(object{"versions": []any{object{"id": version, "status": "CURRENT"}}}))
	}
	m.on("POST /identity/v3/auth/tokens", 201, always(object{"token": object{"expires_at": "2099-01-01T00:00:00Z", "catalog": catalog}}))
	image, flavor := object{"id": "image", "name": "ubuntu"}, object{"id": "flavor", "name": "medium"}
	m.on("GET /image/v2/images", 200, always(object{"images": []any{image}}))
	m.on("GET /image/v2/images/image", 200, always(image))
	m.on("GET /compute/flavors/detail", 200, always(object{"flavors": []any{flavor}}))
	m.on("GET /compute/flavors/flavor", 200, always(object{"flavor": flavor}))

	made := mockNeutron(m)
	m.on("POST /compute/servers", 202, func(_ *http.Request, body object) any {
		server := body["server"].(object)
		name, port := server["name"].(string), made[first(server["networks"])["port"].(string)]
		address := first(port["fixed_ips"])["ip_address"]
		asked, _ := port["asked"].(string)
		p.machines[name] = machine{BootsFrom: decoded(c.t, server["user_data"]), Address: asked}
		made[name] = object{"id": name, "name": name, "status": "ACTIVE", "image": image, "flavor": flavor, "addresses": object{
			made[port["network_id"].(string)]["name"].(string): []any{object{"addr": address, "version": 4, "OS-EXT-IPS:type": "fixed"}},
		}}
		for id, rule := range made { // the groups of the port are all that counts
			if strings.HasPrefix(id, "security-group-rules") && rule["security_group_id"] != port["security_groups"].([]any)[0] {
				c.t.Errorf("%s is not in the security group of the rules", name)
			}
		}
		return object{"server": made[name]}
	})
	m.on("GET /compute/servers/{id}", 200, func(r *http.Request, _ object) any {
		server := made[r.PathValue("id")]
		if server["name"] == p.off {
			server["status"] = "SHUTOFF"
		}
		return object{"server": server}
	})
	m.on("GET /compute/servers/{id}/tags", 200, always(object{"tags": []any{}}))
}

// mockNeutron keeps what it is sent, and returns that by id.
func mockNeutron(m mock) map[string]object {
	made := map[string]object{"networks-public": {"id": "networks-public", "name": "public", "status": "ACTIVE"}}
	key := func(r *http.Request) string {
		return strings.TrimSuffix(strings.ReplaceAll(r.PathValue("kind"), "-", "_"), "s")
	}
	add := func(kind string, o object) object {
		o["id"], o["status"] = fmt.Sprint(kind, "-", len(made)), "ACTIVE"
		made[o["id"].(string)] = o
		return o
	}
	m.on("POST /network/v2.0/{kind}", 201, func(r *http.Request, body object) any {
		o := add(r.PathValue("kind"), body[key(r)].(object))
		switch key(r) {
		case "port":
			ip := first(o["fixed_ips"])
			o["asked"] = ip["ip_address"]
			if o["asked"] == nil {
				ip["ip_address"] = fmt.Sprint("10.0.1.", 128+len(made))
			}
		case "subnet":
			o["gateway_ip"] = "10.0.1.1"
		case "floatingip":
			o["floating_ip_address"] = fmt.Sprint("198.51.100.", len(made))
		case "security_group_rule":
			if o["remote_ip_prefix"] != "10.0.1.0/24" {
				m.open = append(m.open, fmt.Sprint(o["remote_ip_prefix"], " ", o["port_range_max"]))
			}
		}
		return body
	})
	m.on("GET /network/v2.0/{kind}/{id}", 200, func(r *http.Request, _ object) any { return object{key(r): made[r.PathValue("id")]} })
	m.on("GET /network/v2.0/{kind}", 200, func(r *http.Request, _ object) any {
		found, query := []any{}, r.URL.Query()
		for id, o := range made {
			if strings.HasPrefix(id, r.PathValue("kind")) && (query.Get("id") == id || query.Get("name") == o["name"]) {
				found = append(found, o)
			}
		}
		return object{r.PathValue("kind"): found}
	})
	m.on("PUT /network/v2.0/routers/{id}/add_router_interface", 200, func(r *http.Request, body object) any {
		port := add("ports", object{"device_id": r.PathValue("id"), "fixed_ips": []any{body}})
		return object{"port_id": port["id"], "subnet_id": body["subnet_id"]}
	})
	return made
}
