package vm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"muster/internal/base/panics"
	"muster/internal/base/terminal"
	"muster/internal/decode"
	"muster/internal/provision/vm/vmnet"
)

const (
	// networkProcessFlag makes gen run as a cluster's network process. The next argument is the network directory.
	networkProcessFlag = "--network-of-up"

	networkLog    = "log"
	controlSocket = "control"
	switchSocket  = "switch"
)

// RunNetworkProcessIfRequested checks whether Up started this process as a cluster's network process. If so, it runs
// the virtual network and never returns. main must call it.
func RunNetworkProcessIfRequested() {
	if len(os.Args) == 3 && os.Args[1] == networkProcessFlag {
		fmt.Fprintln(os.Stderr, serveNetwork(os.Args[2]))
		os.Exit(1)
	}
}

// serveNetwork runs the virtual network. Each connection to the control socket sends a vmnet.Config, and receives an
// error message or an empty string. Each connection to the switch socket is a guest.
func serveNetwork(dir string) error {
	pid, err := lockPIDFile(filepath.Join(dir, pidFile))
	if err != nil {
		return err
	}
	defer pid.Close()
	guests, errGuests := net.Listen("unix", filepath.Join(dir, switchSocket))
	control, errControl := net.Listen("unix", filepath.Join(dir, controlSocket))
	if err := errors.Join(errGuests, errControl); err != nil {
		return err
	}
	ctx, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	context.AfterFunc(ctx, func() { control.Close() })
	for network := (*vmnet.Network)(nil); ; {
		client, err := control.Accept()
		if err != nil {
			if network != nil { // close the forwarded ports before the PID file is unlocked
				_ = network.Apply(vmnet.Config{})
			}
			return err
		}
		var config vmnet.Config
		if json.NewDecoder(client).Decode(&config) != nil { // the client only checked that the socket is listening
			client.Close()
			continue
		}
		if network == nil {
			if network, err = vmnet.New(config.Subnet, config.Gateway); err != nil {
				return err
			}
			go func() {
				defer panics.Catch()
				network.Serve(guests)
			}()
		}
		answer := ""
		if err := network.Apply(config); err != nil {
			answer = err.Error()
		}
		_ = json.NewEncoder(client).Encode(answer) // gen up may have been interrupted
		client.Close()
	}
}

// applyNetworkConfig sends a config to the network process, and first starts that process if it is not running.
func (c *Cluster) applyNetworkConfig(config vmnet.Config) error {
	dir, socket := c.path(networkDir), c.path(networkDir, controlSocket)
	if !c.IsNetworkRunning() {
		self, err := os.Executable()
		if err := errors.Join(err, c.stopNetwork(), os.MkdirAll(dir, 0o700)); err != nil {
			return err
		}
		err = startDetached(exec.Command(self, networkProcessFlag, dir), dir, networkLog, func() error {
			control, err := net.Dial("unix", socket)
			if err != nil {
				return err
			}
			return control.Close()
		})
		if err != nil {
			return fmt.Errorf("the network does not start: %w", err)
		}
	}
	answer, err := sendNetworkConfig(socket, config)
	if err != nil {
		return fmt.Errorf("the network does not answer (%w): run %s, and try again", err, c.Command("down"))
	}
	if answer != "" {
		return fmt.Errorf("a port cannot be opened (%s): try again", answer)
	}
	return nil
}

// sendNetworkConfig returns the error message of the network process, which is empty if the config was applied.
func sendNetworkConfig(socket string, config vmnet.Config) (answer string, err error) {
	control, err := net.Dial("unix", socket)
	if err != nil {
		return "", err
	}
	defer control.Close()
	if err := control.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		return "", err
	}
	if err := json.NewEncoder(control).Encode(config); err != nil {
		return "", err
	}
	err = json.NewDecoder(control).Decode(&answer)
	return answer, err
}

func (c *Cluster) stopNetwork() error {
	return stopAndCleanUp(c.path(networkDir), controlSocket, switchSocket)
}

// stopAndCleanUp terminates the process whose PID file is in dir, if it is running. It then removes the PID file and
// the sockets, which a killed process leaves behind.
func stopAndCleanUp(dir string, sockets ...string) error {
	if err := terminateProcess(filepath.Join(dir, pidFile)); err != nil {
		return err
	}
	for _, name := range append(sockets, pidFile) {
		_ = os.Remove(filepath.Join(dir, name)) // the file may not exist
	}
	return nil
}

// startDetached starts a process that outlives gen, and waits until ready returns nil. On failure the process has
// exited, and the error includes its output.
func startDetached(process *exec.Cmd, dir, logName string, ready func() error) error {
	log, err := os.OpenFile(filepath.Join(dir, logName), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	process.Dir = dir
	process.Stdout = log
	process.Stderr = log
	detachFromTerminal(process)
	if err := process.Start(); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() {
		defer panics.Catch()
		ended <- process.Wait()
	}()
	for giveUp := time.After(2 * time.Minute); ready() != nil; {
		select {
		case err := <-ended:
			said, _ := decode.ReadFile(log.Name(), 1<<16) // without the log, only the exit status is reported
			return fmt.Errorf("%v: %s", err, terminal.Masked(strings.Join(strings.Fields(string(said)), " ")))
		case <-giveUp:
			_ = process.Process.Kill() // the next iteration reports the exit
		case <-time.After(pollInterval):
		}
	}
	return nil
}
