//go:build consumers

package templates

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// systemJob is a job that runs twice in one boot: first a last step fails, and then none does.
type systemJob struct {
	// was and is are the settings in node.conf, and conf those of the job.
	steps, was, is, conf string
	// file gets the text.
	file, text string
	setUp      func(*machine)
	// boot runs first. The output of look has to be the same after the undo, and to match want at the end.
	boot, look, want string
}

func (j systemJob) check(t *testing.T) {
	t.Parallel()
	if j.file != "" {
		j.conf += "\nfile_paths+=(" + j.file + ") file_sources+=(job/text) file_modes[3]=644 file_owners[3]=root:root " +
			`file_seen+=("$(sha256sum ` + j.file + ` | cut -c-64 || :)")`
	}
	m := jobMachine(t, j.steps, j.conf+"\n")
	m.write("etc/muster/node.conf", baseConf+j.was, 0o600)
	m.write(jobFolder+"node.conf", baseConf+j.is, 0o600)
	m.write(jobFolder+"text", j.text, 0o600)
	j.setUp(m)
	out, err := m.run(nil, "/bin/bash", "-c", j.boot+`
cd /var/lib/muster/apply; cp -a job again; echo 'steps+=(apply_confirm)' >>job/job.conf
look() { { `+j.look+`; } >/standin/$1 2>&1; echo $(<state) >>/standin/states; }
look before
`+startJob+`
look undone; mv again job; echo running start >state
`+startJob+`
look done`)
	if states := m.outsideIfThere("states"); err != nil || states != "running start\nundone confirm\ndone\n" {
		t.Fatalf("%v, with the states\n%s%s", err, states, out)
	}
	before, undone, done := m.readOutside("before"), m.readOutside("undone"), m.readOutside("done")
	if undone != before || done == before || !regexp.MustCompile(j.want).MatchString(done) {
		t.Errorf("the undo has left (-before +after):\n%s\nat the end, want %q:\n%s\n%s", cmp.Diff(before, undone), j.want, done, out)
	}
}

const moreServices = "../build/tools/services"

// A range replaces a port inside of it. The port 99 was opened by hand, and only until the next reload.
func TestJobChangesFirewalld(t *testing.T) {
	systemJob{
		steps: "apply_firewalld",
		conf: `rules_opened=(port=80-90/tcp 'rich-rule=rule family=ipv4 source address=10.0.0.4 protocol value=112 accept')
rules_closed=(port=85/tcp source=10.9.0.0/16) rules_overlapped=(port=80-90/tcp)`,
		setUp: func(m *machine) {
			m.serve(service{unit: "dbus.service", client: "firewall-cmd", config: "etc/bus.conf", socket: "/run/dbus/system_bus_socket",
				command: "dbus-daemon --nofork --config-file /etc/bus.conf", programs: moreServices})
			m.write("etc/bus.conf", `<busconfig><listen>unix:path=/run/dbus/system_bus_socket</listen><policy context="default">
<allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy></busconfig>`, 0o644)
			m.write("etc/firewalld/firewalld.conf", "IPv6_rpfilter=no\n", 0o644)
			m.write("etc/firewalld/zones/public.xml",
				`<zone><port port="85" protocol="tcp"/><port port="88" protocol="tcp"/></zone>`, 0o644)
			m.write("etc/firewalld/zones/trusted.xml", `<zone target="ACCEPT"><source address="10.9.0.0/16"/></zone>`, 0o644)
		},
		boot: `mkdir /run/dbus; systemctl start dbus.service; firewalld --nofork --log-target console &
for try in {1..20}; do sleep 1; firewall-cmd --add-port=99/tcp && break; done`,
		look: `nft list ruleset | grep -oE 'tcp dport [-0-9]+|saddr 10[./0-9]+' | sort -u
grep -ohE '(port|address)="[^"]+' /etc/firewalld/zones/*.xml | sort`,
		want: "^saddr 10.0.0.4\ntcp dport 80-90\ntcp dport 99\naddress=.10.0.0.4\nport=.80-90\n$",
	}.check(t)
}

// Without checksums the kernel switches other features off too.
func TestJobChangesOffload(t *testing.T) {
	program, err := os.ReadFile("/usr/sbin/ethtool")
	must(t, err)
	systemJob{
		steps: "apply_offload", is: "OFFLOAD=('flannel.1 tx off' 'nic tx off gro on')",
		setUp: func(m *machine) { m.write("usr/sbin/ethtool", string(program), 0o755) },
		boot:  "ip link add nic type veth peer name other; ethtool -K nic tx-checksum-sctp off",
		look:  "ethtool -k nic", want: "(?s)tx-checksumming: off.*tx-tcp-segmentation: off.*generic-receive-offload: on",
	}.check(t)
}

func TestJobChangesSysctl(t *testing.T) {
	systemJob{
		steps: "apply_sysctl", is: "SYSCTL_FILE=/etc/settings", setUp: func(*machine) {},
		file: "/etc/settings", text: "net.ipv4.ip_local_reserved_ports = 9-99\nnet.ipv4.ip_local_port_range = 2000 3000\n",
		look: "cat /proc/sys/net/ipv4/ip_local_{reserved_ports,port_range}", want: "^9-99\n2000\t3000\n$",
	}.check(t)
}

// The image has the argument quiet too.
func TestJobChangesKernelArguments(t *testing.T) {
	t.Parallel()
	const grub = "etc/default/grub.d/zz-muster.cfg"
	for name, c := range map[string]struct{ loader, file string }{
		"GRUB": {"update-grub", "boot/cmdline"}, "grubby": {"grubby", "boot/cmdline"}, "Pi": {"update-grub", "boot/firmware/cmdline.txt"},
	} {
		t.Run(name, systemJob{
			steps: "apply_kernel-arguments", was: "KERNEL_ARGUMENTS=(hugepages=1 nosmt)", is: "KERNEL_ARGUMENTS=(quiet hugepages=2)",
			conf: "arguments_dropped=(hugepages=1 nosmt) arguments_added=(quiet hugepages=2) BOOT_LOADER=" + c.loader,
			file: "/" + grub, text: "GRUB_CMDLINE_LINUX_DEFAULT='quiet hugepages=2'",
			setUp: func(m *machine) {
				m.write(grub, "GRUB_CMDLINE_LINUX_DEFAULT='quiet hugepages=1 nosmt'", 0o644)
				m.write(c.file, "BOOT_IMAGE=/vmlinuz root=/dev/vda1 quiet hugepages=1 nosmt\n", 0o644)
			},
			look: "cat /" + c.file, want: "root=/dev/vda1 quiet hugepages=2\n$",
		}.check)
	}
}

func TestJobRestartsDocker(t *testing.T) {
	systemJob{
		steps: "apply_runtime", was: dockerConf, is: dockerConf,
		file: "/" + docker.config, text: strings.Replace(dockerConfig, "{", `{"labels": ["by=apply"], `, 1),
		setUp: func(m *machine) {
			m.serve(docker)
			m.link(docker.unit)
			m.write(docker.config, dockerConfig, 0o644)
		},
		look: "docker info -f '{{.Labels}}'", want: "by=apply",
	}.check(t)
}

// The image has chrony in place of the profile's service. With -x it leaves the host's clock alone.
func TestJobChangesTimeServers(t *testing.T) {
	const others = "TIME_SERVICE=systemd-timesyncd.service TIME_OTHERS=('bash chrony.service" // a package that is installed
	systemJob{
		steps: "prepare_clock", was: others + "')", is: others + " /etc/chrony/chrony.conf /etc/servers')",
		conf: "in_container() { false; }; also_kept=(/etc/chrony/chrony.conf{,.muster-off} /var/lib/muster/time.servers)",
		file: "/etc/servers", text: "server 127.0.0.3 iburst\n",
		setUp: func(m *machine) {
			m.serve(service{unit: "chrony.service", client: "chronyc", config: "etc/chrony/chrony.conf", socket: "/run/chrony/chronyd.sock",
				command: "chronyd -d -x -u root", programs: moreServices})
			m.link("chrony.service")
			m.write("etc/chrony/chrony.conf", "server 127.0.0.2\n", 0o644)
		},
		look: "chronyc -nc sources | cut -d, -f3", want: "^127.0.0.3\n$",
	}.check(t)
}

// apt and dpkg are real, and the package is the test's. The new source lacks the old version, as CRI-O's does.
func TestJobUpgradesCRIO(t *testing.T) {
	const conf = crioConf + "PACKAGES_HOLD=(cri-o)"
	systemJob{
		steps: "apply_crio apply_runtime", was: conf, is: conf, conf: "manager=apt crio_packages=('cri-o=1.34.*')",
		setUp: func(m *machine) {
			for _, version := range []string{"1.33", "1.34"} {
				files := map[string]string{"usr/bin/crio": playedCRIO + "\n# " + version, "usr/libexec/crio/conmon": version}
				source := aptSources{www: m.base + "/standin/www"}
				must(t, source.repository(t.TempDir(), version, "", debs{{"cri-o", version + ".1", "", files}}))
			}
			m.unit("crio.service", "/usr/libexec/crio/conmon")
			m.write("etc/apt/sources.list", "deb [trusted=yes] http://127.0.0.1/1.34 ./\n", 0o644)
		},
		boot: "dpkg -i /standin/www/1.33/*.deb; apt-mark hold cri-o; systemctl start crio.service",
		look: "apt-mark showhold; tail -qn 1 /usr/bin/crio /run/active/crio.service", want: "^cri-o\n# 1.341.34$",
	}.check(t)
}
