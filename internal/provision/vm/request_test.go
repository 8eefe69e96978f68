//go:build linux

package vm

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"muster/internal/provision/vm/vmnet"
	"muster/test/support/qemutest"
)

func TestFit(t *testing.T) {
	nic := func(name string) string { return strings.Replace(static, "enp1s0", name, 1) }
	mount := func(more string) string { return "system: {mounts: [{path: /data, " + more + "}]}" }
	for _, c := range []struct{ lines, node, want string }{
		{nic("ens192"), w1, "^$"},
		{nic("enp3s0f1"), w1, "error: gen up cannot create a NIC named enp3s0f1; give each node a mac"},
		{nic("eno1") + "\nworker: {architecture: arm64}", w1, "error: gen up cannot create a NIC named eno1"},
		{"worker: {" + nic("enp3s0f1") + "}", `{name: w1, role: worker, address: 192.0.2.12, mac: "52:54:00:00:00:01"}`, "^$"},
		{nic("eth0"), w1, "notice: .*eth0 only if the image names it so"},
		{nic("eth0") + "\nprofile: el9-containerd", w1, "^$"},
		{strings.Replace(static, "}", ", vlans: {v: {id: 5, link: enp1s0}}}", 1), w1, "error: gen up gives each machine one plain NIC"},
		{static, "{name: w1, role: worker, address: 198.51.100.12, network: {gateway: 198.51.100.1}}",
			"error: .*198.51.100.12 is not in it"},
		{static, "{name: w1, role: worker, address: 192.0.2.12, network: {prefixLength: 25}}", "error: .*and not also 192.0.2.0/25"},
		{mount("device: /dev/sdb, fsType: ext4, format: true"), w1, "error: .*no file system on /dev/sdb"},
		{mount("device: /dev/disk/by-id/virtio-data, fsType: ext4"), w1, "error: .*no file system on /dev/disk"},
		{mount("device: /dev/disk/by-id/virtio-data, fsType: ext4, format: true"), w1, "^$"},
		{mount("device: \"nas:/media\", fsType: nfs"), w1, "^notice: the virtual machines mount nas:/media"},
		{"pools: [{name: burst, role: worker, maxNodes: 3}]", w1, "^notice: gen up starts no machine of the pool burst"},
		{"platform: installed\nsystem: {firewall: keep}", w1, "^$"},
		{"kubernetes: {dryRun: true}", w1, "error: with dryRun"},
	} {
		_, said := fit(t, c.lines, cp, c.node)
		says(t, said, c.want)
	}
}

func TestDualStackNeedsAddresses(t *testing.T) {
	_, said := fit(t, static+`
kubernetes: {networking: {podSubnet: "10.244.0.0/16,fd00:1::/56", serviceSubnet: "10.96.0.0/12,fd00:2::/112"}}`,
		`{name: cp, role: control-plane, address: "192.0.2.11,fd00:3::11"}`, w1)
	says(t, said, "^error: under gen up no router gives w1 an IPv6 address[^\n]*\n$")
}

func configOf(t *testing.T, w *Request) (*desk, vmnet.Config) {
	t.Helper()
	d := newDesk(t)
	s := &upOperation{Cluster: d.Cluster, UpOptions: d.start, request: w, emulators: map[string]qemuInstallation{"amd64": {}}}
	config, err := s.preflight(t.Context())
	must(t, err)
	return d, config
}

func TestNetworkOfSpec(t *testing.T) {
	_, c := configOf(t, wish(t, static+"\nsystem: {ntp: {servers: [192.0.2.123, ntp.example.com]}}", cp))
	says(t, fmt.Sprint(c.Subnet, c.Gateway, c.Servers, c.Inside),
		`^192.0.2.0/24 192.0.2.1 \[192.0.2.53 192.0.2.123\] \[10.244.0.0/16 10.96.0.0/12 192.0.2.11/32\]$`)
	_, c = configOf(t, wish(t, "", `{name: cp, role: control-plane, address: 10.0.2.15, mac: "52:54:00:00:00:0a"}`,
		`{name: w1, role: worker, mac: "52:54:00:00:00:0b"}`, `{name: w2, role: worker, address: 10.0.3.254, mac: "52:54:00:00:00:0c"}`))
	says(t, fmt.Sprint(c.Subnet, c.Gateway, c.Leases), `^10.0.2.0/23 10.0.3.253 map\[\S+0a:10.0.2.15 \S+0b:10.0.3.252 \S+0c:10.0.3.254\]$`)
	for _, f := range c.Forwards {
		says(t, f, `^\[10.0.[23].\d+:(22|6443|7443)\]$`)
	}
}

// The real endpoint leads to real machines.
func TestEndpoint(t *testing.T) {
	const hosts = "\nsystem: {hosts: [{address: 198.51.100.9, names: [k8s.example.com]}]}"
	for lines, want := range map[string]string{
		"kubernetes: {}": `^map\[\] \[\] \[192.0.2.11:6443\]$`,
		"kubernetes: {controlPlaneEndpoint: \"k8s.example.com:8443\"}": `^map\[k8s.example.com:192.0.2.1\] \[192.0.2.1:8443\]`,
		"kubernetes: {controlPlaneEndpoint: 192.0.2.50}":               `^map\[\] \[192.0.2.50:6443\]`,
		"kubernetes: {controlPlaneEndpoint: 192.0.2.11}":               `^map\[\] \[\]`,
		"kubernetes: {controlPlaneEndpoint: k8s.example.com}" + hosts:  `^map\[\] \[198.51.100.9:6443\]`,
		"kubernetes: {controlPlaneEndpoint: k8s.example.com, virtualIP: 192.0.2.100}": `^map\[k8s.example.com:192.0.2.100\] \[\] ` +
			`\[192.0.2.100:6443 192.0.2.11:6443\]$`,
	} {
		d, c := configOf(t, wish(t, static+"\n"+lines, cp))
		var balancers []netip.AddrPort
		for at := range c.Forwards {
			if at.Addr() != vmnet.Loopback {
				balancers = append(balancers, at)
			}
		}
		says(t, fmt.Sprint(c.Names, balancers, c.Forwards[d.forwardedAddress(apiPortKey)]), want)
	}
}

func TestCommandLines(t *testing.T) {
	const before, after = "-name k8s.cp -uuid U -pidfile pid -nodefaults -no-user-config -display none -machine ",
		" -smp 2 -m 3072 -qmp unix:qmp,server=on,wait=off -chardev socket,id=console,path=console,server=on,wait=off,logfile=console.log" +
			" -serial chardev:console -netdev socket,id=lan,fd=3 "
	const devices = "-device pcie-root-port,id=port1,chassis=1 -device virtio-net-pci,netdev=lan,romfile=,mac=M,bus=port1 " +
		"-drive if=none,id=root,format=qcow2,discard=unmap,file=disk.qcow2 -device virtio-blk-pci,drive=root,bootindex=0 " +
		"-drive if=none,id=seed,format=raw,readonly=on,file=seed.iso -device virtio-blk-pci,drive=seed "
	m := Machine{Name: "cp", UUID: "U", MAC: "M", CPUs: 2, Memory: 3072}
	for _, c := range []struct{ accelerator, architecture, firmware, want string }{
		{"kvm", "amd64", "", "q35 -accel kvm -cpu host" + after},
		{"hvf", "amd64", "", "q35 -accel hvf -cpu host,-pdpe1gb,-avx512vl" + after},
		{"tcg", "amd64", "", "q35 -accel tcg,tb-size=2048 -cpu max,la57=off" + after},
		{"kvm", "arm64", "F", "virt,gic-version=max -accel kvm -cpu host" + after + "-bios F "},
		{"hvf", "arm64", "F", "virt -accel hvf -cpu host" + after + "-bios F "},
		{"tcg", "arm64", "F", "virt,gic-version=max -accel tcg,tb-size=2048 -cpu max,pauth-impdef=on,sve=off" + after + "-bios F "},
	} {
		m.Architecture = c.architecture
		got := strings.Join(qemuInstallation{accelerator: c.accelerator, firmware: c.firmware}.commandLine("k8s", m), " ")
		screen := ""
		if c.architecture == "amd64" {
			screen = "-device VGA "
		}
		if want := before + c.want + devices + screen + "-device virtio-rng-pci"; got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

// The device is a plain file here, which opens and makes no machine.
func TestWhyKVMDoesNotWork(t *testing.T) {
	qemutest.QEMU{Version: "10.0.3"}.Install(t)
	d := newDesk(t)
	why := func(architecture string) string {
		e, err := d.start.Host.findQEMU(t.Context(), architecture)
		must(t, err)
		return e.accelerator + ": " + e.emulationReason + e.firmware
	}
	d.write("proc/cpuinfo", "flags\t\t: fpu vmx sse\n")
	says(t, why("amd64"), "^tcg: KVM is not there")
	d.write("dev/kvm", "")
	says(t, why("amd64"), "^tcg: /dev/kvm exists, but cannot create a machine")
	d.write("proc/cpuinfo", "flags\t\t: fpu hypervisor sse\nvmx flags\t: none\n")
	says(t, why("amd64"), "^tcg: the processor offers no virtualisation")
	homebrew := filepath.Join(os.Getenv("PATH"), "../share/qemu")
	must(t, os.MkdirAll(homebrew, 0o700))
	must(t, os.WriteFile(filepath.Join(homebrew, "edk2-aarch64-code.fd"), nil, 0o600))
	says(t, why("arm64"), "^tcg: this computer is amd64; set architecture: amd64.*edk2-aarch64-code.fd$")
	t.Setenv("PATH", "")
	_, err := Host{"darwin", "arm64", d.start.Host.Root, 8}.findQEMU(t.Context(), "arm64")
	says(t, err, "qemu-system-aarch64 is not in PATH: run brew install qemu")
}

func TestFlags(t *testing.T) {
	says(t, fmt.Sprint(ParseSizes([]string{"4G", "worker=1536m", "cp=2GiB"})), `^map\[:4096 cp:2048 worker:1536\] <nil>$`)
	says(t, fmt.Sprint(ParseCounts([]string{"4", "cp=2"})), `^map\[:4 cp:2\] <nil>$`)
	says(t, fmt.Sprint(ParseForwards([]string{"8080:30080", "8443:w1:443"})), `8080 leads to port 30080 of any node.*443 of w1\] <nil>$`)
	for _, word := range []string{"4096", "0G", "1.5G", "=4G", ""} {
		says(t, fmt.Sprint(ParseSizes([]string{word})), "use 4G")
	}
	for _, word := range []string{"8080", "0:80", "65536:80", "0.0.0.0:8080:80", "80:"} {
		says(t, fmt.Sprint(ParseForwards([]string{word})), "use 8080:30080")
	}
	if none, _ := ParseForwards([]string{"none"}); none == nil {
		t.Error("none keeps the forwards")
	}
}
