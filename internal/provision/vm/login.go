package vm

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/term"

	"muster/internal/base/durable"
	"muster/internal/base/panics"
	"muster/internal/base/terminal"
)

// SSH replaces the gen process with an ssh session to a machine. login is [USER@]NODE. The remaining arguments are ssh
// options, followed by a command.
func (c *Cluster) SSH(login string, more []string) error {
	args, err := c.sshArguments(login, more)
	if err != nil {
		return err
	}
	binary, err := exec.LookPath("ssh")
	if err != nil {
		return errors.New("ssh is not in PATH: install OpenSSH's client, which is openssh-client in Debian")
	}
	return replaceProcess(binary, args)
}

func (c *Cluster) sshArguments(login string, more []string) ([]string, error) {
	at := strings.LastIndex(login, "@")
	m, err := c.readMachine(login[at+1:])
	user := cmp.Or(login[:max(at, 0)], m.User)
	switch {
	case err != nil:
		return nil, err
	case c.Started(m.Name).IsZero() || !c.IsNetworkRunning():
		return nil, fmt.Errorf("%s is off, or has no network: %s starts it", m.Name, c.Command("up"))
	case c.isPaused(m.Name):
		return nil, c.newPausedError(m.Name)
	case user == "":
		return nil, fmt.Errorf("%s was created without a user who has an SSH key: add one under users in the spec and recreate the "+
			"machine, or use USER@%[1]s", m.Name)
	}
	// Each machine has its own known_hosts file, because a later machine at the same port has a different host key.
	known := strconv.Quote(strings.ReplaceAll(c.machinePath(m.Name, "known_hosts"), "%", "%%"))
	return append([]string{"ssh", "-p", strconv.Itoa(int(c.forwardedAddress(sshPortKeyPrefix + m.Name).Port())), "-l", user, "-o",
		"HostKeyAlias=" + m.Name,
		"-o", "UserKnownHostsFile=" + known, "-o", "StrictHostKeyChecking=accept-new", "127.0.0.1"}, more...), nil
}

// FindKubectlNode returns a control plane on which the SSH user can run kubectl, and the command to run. Both are
// empty if there is no such node.
func (w *Request) FindKubectlNode() (node, command string) {
	for _, n := range w.nodes {
		command = "kubectl"
		if dir := n.plan.Profile.Paths.Bin.V; strings.HasPrefix(dir, "/opt/") { // only login shells have /opt directories in PATH
			command = dir + "/kubectl"
		}
		for _, u := range n.plan.Target.Users.Items {
			if n.plan.Target.IsControlPlane() && u.Name.V == n.User && u.Kubeconfig.V {
				return n.Name, command
			}
		}
	}
	return "", ""
}

// consoleEscapeKey is Ctrl+], which disconnects from the console, as in virsh and telnet.
const consoleEscapeKey = 0x1d

// Console connects a terminal to a machine's serial console. If there is no terminal, or the machine is off, it prints
// the console output since the machine's last start.
func (c *Cluster) Console(node string, in *os.File, out io.Writer) error {
	if err := c.checkMachineExists(node); err != nil {
		return err
	}
	if err := c.Paused(node); err != nil {
		c.Print(err.Error())
	}
	if c.Started(node).IsZero() || !terminal.Shows(in) || !terminal.Shows(out) {
		_, err := io.WriteString(out, c.readConsoleTail(node, 16<<20))
		return err
	}
	only, err := durable.Lock(c.machinePath(node, consoleLog)) // QEMU would silently block a second connection
	if err != nil {
		return fmt.Errorf("another terminal has the console of %s: leave it there with Ctrl+], or read %s", node,
			c.machinePath(node, consoleLog))
	}
	defer only.Close()
	console, err := net.Dial("unix", c.machinePath(node, consoleSocket))
	if err != nil {
		return err
	}
	defer console.Close()
	c.Print("this is the console of " + node + "; Ctrl+] leaves it")
	fmt.Fprint(out, c.readConsoleTail(node, 8<<10))
	cooked, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return err
	}
	go func() {
		defer panics.Catch()
		defer console.Close()
		for keys := make([]byte, 1024); ; {
			n, err := in.Read(keys)
			typed, _, left := bytes.Cut(keys[:n], []byte{consoleEscapeKey})
			if _, errWrite := console.Write(typed); left || err != nil || errWrite != nil {
				return
			}
		}
	}()
	_, _ = io.Copy(out, console) // blocks until the user disconnects or the machine powers off
	fmt.Fprint(out, "\r\n")
	return term.Restore(int(in.Fd()), cooked)
}

// controlSequencePattern matches terminal control sequences. If printed from a log, some would clear the screen or
// make the terminal send input.
var controlSequencePattern = regexp.MustCompile(
	`\x1b(\[[0-?]*[ -/]*[@-~]|[\]P][^\x07\x1b\n]*(\x07|\x1b\\)?|[ -/]*[0-~])|[\x00-\x08\x0b-\x1f]`)

// readConsoleTail returns the end of a machine's console log, with control sequences removed.
func (c *Cluster) readConsoleTail(node string, most int64) string {
	log, err := os.Open(c.machinePath(node, consoleLog))
	if err != nil {
		return ""
	}
	defer log.Close()
	size, _ := log.Seek(0, io.SeekEnd) // an unreadable log is treated as empty
	text, _ := io.ReadAll(io.NewSectionReader(log, max(size-most, 0), most))
	if size > most {
		_, text, _ = bytes.Cut(text, []byte("\n"))
	}
	lines := strings.Split(controlSequencePattern.ReplaceAllString(string(text), ""), "\n")
	for i := range lines {
		lines[i] = terminal.Masked(lines[i])
	}
	return strings.Join(lines, "\n")
}

// fatalBootErrorPattern matches console lines that mean that the boot cannot continue without the user.
var fatalBootErrorPattern = regexp.MustCompile(`Kernel panic - .*|You are in emergency mode|Entering emergency mode|UEFI Interactive Shell`)

// maxStepWidth limits the length of a step's text, to leave room for the other columns of the status table.
const maxStepWidth = 60

// Doing returns the latest first-boot step on a machine's console, and any failure from which the machine has not
// recovered yet. Both may be empty.
func (c *Cluster) Doing(node string) (step, failure string) {
	for line := range strings.Lines(c.readConsoleTail(node, 64<<10)) {
		line, whole := strings.CutSuffix(line, "\n")
		_, said, own := strings.Cut(line, "muster: ")
		output, isOutput := strings.CutPrefix(said, "  | ")
		switch {
		case !own && fatalBootErrorPattern.MatchString(line):
			failure = fatalBootErrorPattern.FindString(line) + "; what to do: see " + c.Command("console", node) +
				". On a busy computer systemd " +
				"may have given up on a disk: press Enter there, or run " + c.Command("down", node) + " and start again"
		case !own && strings.Contains(line, " login: ") && fatalBootErrorPattern.MatchString(failure):
			failure = ""
		case !own || !whole || strings.HasPrefix(said, node+": "): // the login screen repeats an earlier step
		case strings.Contains(said, ": FAILED at try "):
			failure = said
		case isOutput:
			first, _, _ := strings.Cut(failure, " | ")
			failure = first + " | " + output
		case strings.HasPrefix(said, "  what to do: "):
			failure += ";" + said[1:]
		case strings.HasPrefix(said, " "):
		default:
			step = said
			if strings.Contains(said, ": done (") {
				failure = ""
			}
		}
	}
	if letters := []rune(step); len(letters) > maxStepWidth {
		step = string(letters[:maxStepWidth-1]) + "…"
	}
	return step, failure
}
