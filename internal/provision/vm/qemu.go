package vm

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"time"
)

// switchSocketFD is the file descriptor through which QEMU inherits its connection to the switch. Before version 7.2,
// QEMU cannot connect to the socket itself.
const switchSocketFD = "3"

// commandLine returns QEMU's arguments for a machine. QEMU runs in the machine's directory, so paths are relative and
// contain no commas to escape.
func (e qemuInstallation) commandLine(cluster string, m Machine) []string {
	board := "q35"
	cpu := "host"
	accelerator := e.accelerator
	if m.Architecture == "arm64" {
		board = "virt,gic-version=max"
	}
	switch {
	case accelerator == "hvf" && m.Architecture == "arm64":
		board = "virt"
	case accelerator == "hvf":
		cpu = "host,-pdpe1gb,-avx512vl" // the same flags that Lima uses on Intel Macs
	case accelerator == "tcg" && m.Architecture == "arm64":
		cpu = "max,pauth-impdef=on,sve=off" // the default pauth and sve, like la57 below, make emulation much slower
	case accelerator == "tcg":
		cpu = "max,la57=off"
	}
	if accelerator == "tcg" {
		// A control plane's translated code needs a buffer of this size, and QEMU discards the whole buffer when it is
		// full. Only the used part of the buffer consumes memory.
		accelerator += ",tb-size=" + strconv.Itoa(translationBufferMiB)
	}
	args := []string{"-name", cluster + "." + m.Name, "-uuid", m.UUID, "-pidfile", pidFile, "-nodefaults", "-no-user-config",
		"-display", "none", "-machine", board, "-accel", accelerator, "-cpu", cpu, "-smp", strconv.Itoa(m.CPUs),
		"-m", strconv.Itoa(m.Memory), "-qmp", "unix:" + qmpSocket + ",server=on,wait=off",
		"-chardev", "socket,id=console,path=" + consoleSocket + ",server=on,wait=off,logfile=" + consoleLog, "-serial", "chardev:console",
		"-netdev", "socket,id=lan,fd=" + switchSocketFD}
	if e.firmware != "" {
		args = append(args, "-bios", e.firmware)
	}
	bus, place, _ := nicPCIPlacement(m.NIC, m.Architecture)
	args = append(append(args, bus...), "-device", "virtio-net-pci,netdev=lan,romfile=,mac="+m.MAC+place)
	disk := func(id, drive, device string) {
		args = append(args, "-drive", "if=none,id="+id+","+drive, "-device", "virtio-blk-pci,drive="+id+device)
	}
	disk("root", "format=qcow2,discard=unmap,file="+diskFile, ",bootindex=0")
	for i, serial := range m.Serials {
		disk("data"+strconv.Itoa(i), "format=qcow2,discard=unmap,file="+dataDiskFileName(serial), ",serial="+serial)
	}
	if m.Ignition { // upstream Ignition reads the first key, and Flatcar reads the second
		args = append(args, "-fw_cfg", "name=opt/com.coreos/config,file="+fwCfgFile,
			"-fw_cfg", "name=opt/org.flatcar-linux/config,file="+fwCfgFile)
	} else {
		disk("seed", "format=raw,readonly=on,file="+seedFile, "")
	}
	if m.Architecture == "amd64" { // GRUB in Debian's images needs a display, even though it is never shown
		args = append(args, "-device", "VGA")
	}
	return append(args, "-device", "virtio-rng-pci")
}

func dataDiskFileName(serial string) string { return "disk-" + serial + ".qcow2" }

var predictableNICNamePattern = regexp.MustCompile(
	`^en(?:p([1-9]|1[0-6])s0|p0s([1-9]|[12][0-9]|30)|s([1-9][0-9]{0,2})|o([1-9][0-9]{0,2}))$`)

// nicPCIPlacement returns the PCI position at which systemd gives a NIC the requested name; see
// systemd.net-naming-scheme(7). bus holds the QEMU arguments that create the bus, and place is the suffix for the
// NIC's -device argument. An empty name selects the position that libvirt uses.
func nicPCIPlacement(name, architecture string) (bus []string, place string, possible bool) {
	if name == "" {
		name = "enp1s0"
	}
	found := predictableNICNamePattern.FindStringSubmatch(name)
	if found == nil {
		return nil, "", false
	}
	port := func(number int, more string) {
		bus = append(bus, "-device", fmt.Sprintf("pcie-root-port,id=port%d,chassis=%[1]d%s", number, more))
		place = fmt.Sprintf(",bus=port%d", number)
	}
	onBus := found[1]
	device := found[2]
	slot := found[3]
	onBoard := found[4]
	switch {
	case onBus != "":
		last, _ := strconv.Atoi(onBus) // the pattern matches only digits
		for i := range last {
			port(i+1, "")
		}
	case device != "":
		number, _ := strconv.Atoi(device)
		place = fmt.Sprintf(",addr=%#x", number)
	case slot != "":
		if architecture == "amd64" { // otherwise ACPI assigns the slot number
			bus = []string{"-global", "ICH9-LPC.acpi-pci-hotplug-with-bridge-support=off"}
		}
		port(1, ",slot="+slot)
	case architecture == "amd64":
		port(1, "")
		place += ",acpi-index=" + onBoard
	default:
		return nil, "", false
	}
	return bus, place, true
}

// runQMPCommands sends commands to QEMU's QMP socket. With no commands, it only checks that QEMU has finished setting
// up the machine.
func runQMPCommands(socket string, commands ...string) error {
	_, err := queryQMP(socket, commands...)
	return err
}

// queryRunState returns a machine's QEMU run state, such as "running", or "" if QEMU does not respond.
func queryRunState(socket string) string {
	var state struct{ Status string }
	answer, err := queryQMP(socket, "query-status")
	if err != nil || json.Unmarshal(answer, &state) != nil {
		return ""
	}
	return state.Status
}

// queryQMP sends commands to QEMU's QMP socket, and returns the response to the last command.
func queryQMP(socket string, commands ...string) (last json.RawMessage, err error) {
	monitor, err := net.DialTimeout("unix", socket, time.Second)
	if err != nil {
		return nil, err
	}
	defer monitor.Close()
	_ = monitor.SetDeadline(time.Now().Add(5 * time.Second)) // sockets always support deadlines
	answers := json.NewDecoder(bufio.NewReader(monitor))
	for _, command := range append([]string{"qmp_capabilities"}, commands...) {
		if err := json.NewEncoder(monitor).Encode(map[string]string{"execute": command}); err != nil {
			return nil, err
		}
		var answer struct {
			Return json.RawMessage
			Error  *struct{ Desc string }
		}
		for answer.Return == nil { // skip the greeting and asynchronous events
			if err := answers.Decode(&answer); err != nil {
				return nil, err
			}
			if answer.Error != nil {
				return nil, errors.New(answer.Error.Desc)
			}
		}
		last = answer.Return
	}
	return last, nil
}
