//go:build e2e

package terraform_test

import (
	"crypto/ed25519"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/crypto/ssh"
)

// proxmox is a host with the storages local and local-lvm.
type proxmox struct {
	mock
	// files are the contents of local by volume, such as local:iso/a.iso.
	files map[string]string
	vms   map[string]object
}

func startProxmox(c *checkout, p *platform) { newProxmox(c, p) }

func newProxmox(c *checkout, p *platform) *proxmox {
	host := &proxmox{newMock(c, p), map[string]string{}, map[string]object{}}
	on := func(method, path string, answer func(*http.Request) any) {
		host.on(method+" /api2/json"+path, 200, func(r *http.Request, _ object) any { return object{"data": answer(r)} })
	}
	is := func(result any) func(*http.Request) any { return func(*http.Request) any { return result } }
	const task = "UPID:pve:00000001:00000001:00000001:mock:100:root@pam:"
	on("GET", "/version", is(object{"version": "9.0.3", "release": "9.0"}))
	on("GET", "/pools", is([]any{}))
	on("GET", "/storage/local", is(object{"storage": "local", "path": "/var/lib/vz", "content": "iso,import,snippets"}))
	on("GET", "/nodes/pve/tasks/{task}/status", is(object{"status": "stopped", "exitstatus": "OK"}))
	on("GET", "/nodes/pve/tasks/{task}/log", is([]any{}))
	on("GET", "/nodes/{host}/query-url-metadata", is(object{"filename": "image.img", "size": 5}))
	on("GET", "/nodes/pve/storage/local-lvm/content/{volume}", is(object{"format": "raw"}))
	on("POST", "/nodes/pve/storage/local/download-url", func(r *http.Request) any {
		host.files["local:"+r.FormValue("content")+"/"+r.FormValue("filename")] = "image"
		return task
	})
	on("POST", "/nodes/pve/storage/local/upload", func(r *http.Request) any {
		file, header, err := r.FormFile("filename")
		if err != nil {
			return nil
		}
		data, _ := io.ReadAll(file) // the test compares it
		host.files["local:"+r.FormValue("content")+"/"+header.Filename] = string(data)
		return task
	})
	on("GET", "/nodes/pve/storage/local/content", func(*http.Request) any {
		all := []any{}
		for volume, data := range host.files {
			content, _, _ := strings.Cut(strings.TrimPrefix(volume, "local:"), "/")
			all = append(all, object{"volid": volume, "content": content, "size": len(data)})
		}
		return all
	})
	last := 99
	on("GET", "/cluster/nextid", func(r *http.Request) any {
		if asked := r.FormValue("vmid"); asked != "" {
			return asked
		}
		last++
		return strconv.Itoa(last)
	})
	on("GET", "/cluster/resources", func(*http.Request) any {
		all := []any{}
		for id := range host.vms {
			number, _ := strconv.Atoi(id)
			all = append(all, object{"id": "qemu/" + id, "type": "qemu", "vmid": number, "node": "pve"})
		}
		return all
	})
	on("POST", "/nodes/pve/qemu", func(r *http.Request) any {
		host.create(c, r)
		return task
	})
	on("GET", "/nodes/pve/qemu/{id}/config", func(r *http.Request) any { return host.vms[r.PathValue("id")] })
	on("PUT", "/nodes/pve/qemu/{id}/resize", func(r *http.Request) any {
		vm := host.vms[r.PathValue("id")]
		vm["scsi0"] = strings.Replace(vm["scsi0"].(string), "size=3G", "size="+r.FormValue("size"), 1)
		return task
	})
	on("PUT", "/nodes/pve/qemu/{id}/config", func(r *http.Request) any {
		for _, key := range []string{"memory", "cores"} {
			number, err := strconv.Atoi(r.FormValue(key))
			if err == nil {
				host.vms[r.PathValue("id")][key] = number
			}
		}
		return nil
	})
	isOff := func(r *http.Request) bool { return host.vms[r.PathValue("id")]["name"] == p.off }
	on("POST", "/nodes/pve/qemu/{id}/status/start", func(r *http.Request) any {
		if isOff(r) {
			c.t.Errorf("%s was switched off, and is started", p.off)
		}
		return task
	})
	on("GET", "/nodes/pve/qemu/{id}/status/current", func(r *http.Request) any {
		if isOff(r) {
			return object{"status": "stopped"}
		}
		return object{"status": "running"}
	})

	api := httptest.NewTLSServer(host)
	c.t.Cleanup(api.Close)
	c.env = append(c.env, "PROXMOX_VE_ENDPOINT="+api.URL, "PROXMOX_VE_INSECURE=true", "PROXMOX_VE_API_TOKEN=root@pam!test=only-for-tests",
		"PROXMOX_VE_TMPDIR="+c.t.TempDir())
	return host
}

// create keeps a VM's settings as Proxmox returns them.
func (host *proxmox) create(c *checkout, r *http.Request) {
	id := r.FormValue("vmid")
	name := r.FormValue("name")
	vm := object{}
	for key := range r.Form {
		vm[key] = r.FormValue(key)
		if number, err := strconv.Atoi(r.FormValue(key)); err == nil {
			vm[key] = number
		}
	}
	option := func(setting, key string) string {
		for part := range strings.SplitSeq(r.FormValue(setting), ",") {
			if value, found := strings.CutPrefix(part, key+"="); found {
				return value
			}
		}
		return ""
	}
	if host.files[option("scsi0", "import-from")] != "image" {
		c.t.Errorf("%s does not boot the image: %s", name, vm["scsi0"])
	}
	vm["scsi0"] = "local-lvm:vm-" + id + "-disk-0,size=3G"
	m := machine{BootsFrom: host.files[option("ide2", "file")], MAC: strings.ToLower(option("net0", "macaddr"))}
	vm["net0"] = strings.Replace(r.FormValue("net0"), option("net0", "macaddr"), strings.ToUpper(m.MAC), 1)
	if vm["cicustom"] != nil {
		vm["ide2"] = "local-lvm:vm-" + id + "-cloudinit,media=cdrom"
		m.BootsFrom, m.NetworkConfig = host.files[option("cicustom", "user")], host.files[option("cicustom", "network")]
		if meta := host.files[option("cicustom", "meta")]; !strings.Contains(meta, `"local-hostname": "`+name+`"`) {
			c.t.Errorf("the meta-data of %s is %q", name, meta)
		}
		if (m.NetworkConfig == "") != (option("ipconfig0", "ip") == "dhcp") {
			c.t.Errorf("%s needs either a network snippet or DHCP: %v", name, vm["ipconfig0"])
		}
	}
	host.vms[id], host.machines[name] = vm, m
}

// startProxmoxWithSSH also takes snippets over SSH. It runs no command.
func startProxmoxWithSSH(c *checkout, p *platform) {
	host := newProxmox(c, p)
	key, err := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))) // only for tests
	must(c.t, err)
	config := &ssh.ServerConfig{NoClientAuth: true}
	config.AddHostKey(key)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(c.t, err)
	c.t.Cleanup(func() { listener.Close() })
	c.write("mock_override.tf", fmt.Sprintf(`provider "proxmox" {
  ssh {
    username = "root"
    password = "only-for-tests"
    node {
      name    = "pve"
      address = "127.0.0.1"
      port    = %d
    }
  }
}
`, listener.Addr().(*net.TCPAddr).Port))
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go host.serveSSH(conn, config)
		}
	}()
}

var tee = regexp.MustCompile(`/usr/bin/tee /var/lib/vz/(snippets/[\w.-]+)`)

// serveSSH ignores errors of the connection, which the provider reports.
func (host *proxmox) serveSSH(conn net.Conn, config *ssh.ServerConfig) {
	defer conn.Close()
	_, sessions, others, err := ssh.NewServerConn(conn, config)
	if err != nil {
		return
	}
	go ssh.DiscardRequests(others)
	size := 0
	for offered := range sessions {
		session, requests, err := offered.Accept()
		if err != nil {
			return
		}
		for request := range requests {
			_ = request.Reply(true, nil)
			if request.Type == "subsystem" {
				tellSize(session, size)
				break
			}
			if request.Type != "exec" {
				continue
			}
			if file := tee.FindSubmatch(request.Payload); file != nil {
				data, _ := io.ReadAll(session)
				host.Lock()
				host.files["local:"+string(file[1])], size = string(data), len(data)
				host.Unlock()
			}
			_, _ = session.SendRequest("exit-status", false, make([]byte, 4))
			break
		}
		session.Close()
	}
}

// tellSize speaks as much of SFTP version 3 as the provider needs to check the size of its upload.
func tellSize(session io.ReadWriter, size int) {
	const initialize, version, open, close, status, handle, attributes = 1, 2, 3, 4, 101, 102, 105
	for {
		var length uint32
		if binary.Read(session, binary.BigEndian, &length) != nil {
			return
		}
		packet := make([]byte, length)
		if _, err := io.ReadFull(session, packet); err != nil {
			return
		}
		kind, rest := byte(attributes), binary.BigEndian.AppendUint64([]byte{0, 0, 0, 1}, uint64(size))
		switch packet[0] {
		case initialize:
			kind, rest = version, nil // the client's own, where other packets have their id
		case open:
			kind, rest = handle, []byte{0, 0, 0, 1, 'h'}
		case close:
			kind, rest = status, make([]byte, 12)
		}
		answer := append(binary.BigEndian.AppendUint32(nil, uint32(5+len(rest))), kind)
		_, _ = session.Write(append(append(answer, packet[1:5]...), rest...))
	}
}
