package vm

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"muster/internal/base/durable"
	"muster/internal/base/problem"
	"muster/internal/download"
)

// DefaultShutdownTimeout is how long machines may take to shut down. systemd alone waits 90 seconds for a service that
// does not stop.
const DefaultShutdownTimeout = 3 * time.Minute

// powerButtonInterval is how often the ACPI power button is pressed, because a machine ignores the button while it
// boots.
const powerButtonInterval = 5 * time.Second

// DownOptions select the machines that Down stops, and how it stops them.
type DownOptions struct {
	// SecretsFingerprint identifies the cluster's secrets. It is empty if the user selected the cluster by name
	// instead of by spec.
	SecretsFingerprint string
	// Nodes lists the machines to stop. An empty list means all machines.
	Nodes   []string
	Delete  bool
	Timeout time.Duration
}

// Down stops machines, and stops the network once no machine is running. It returns the names of the selected
// machines, and whether any machines still exist.
func (c *Cluster) Down(ctx context.Context, s DownOptions) (nodes []string, left bool, err error) {
	if _, err := os.Stat(c.Dir); errors.Is(err, os.ErrNotExist) {
		return nil, false, nil
	}
	unlock, err := c.lock(ctx)
	if err != nil {
		return nil, false, err
	}
	defer func() { err = errors.Join(err, unlock()) }()
	nodes, err = c.selectNodesToStop(s)
	if err != nil {
		return nil, false, err
	}
	if s.Delete {
		s.Timeout = 0
	}
	if err := c.shutDown(ctx, nodes, s.Timeout); err != nil {
		return nil, false, err
	}
	if s.Delete {
		for _, name := range nodes {
			if err := c.deleteMachine(name); err != nil {
				return nil, false, err
			}
		}
	}
	rest, err := c.NodeNames()
	return nodes, len(rest) > 0, err
}

// selectNodesToStop returns the names of the machines to stop. It fails for unknown names, and for machines that were
// created with different secrets.
func (c *Cluster) selectNodesToStop(s DownOptions) ([]string, error) {
	if s.SecretsFingerprint != "" {
		if err := c.Load(s.SecretsFingerprint); err != nil {
			return nil, err
		}
	}
	if len(s.Nodes) == 0 {
		return c.NodeNames()
	}
	for _, name := range s.Nodes {
		if err := c.checkMachineExists(name); err != nil {
			return nil, err
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(s.Nodes))), nil
}

// deleteMachine removes a machine's directory atomically.
func (c *Cluster) deleteMachine(name string) error {
	s, written := c.readSavedState()
	m, err := c.readMachine(name)
	if written && err == nil && s.addInternalAddress(m.Address) { // earlier releases did not record the machine's IP address
		if err := durable.WriteJSON(c.path(clusterFile), s); err != nil {
			return err
		}
	}
	image, _ := os.Readlink(c.machinePath(name, imageFile)) // empty for a hard link
	trash := c.path(machinesDir, stagingDir)
	if err := os.RemoveAll(trash); err != nil {
		return err
	}
	if err := os.Rename(c.path(machinesDir, name), trash); err != nil {
		return err
	}
	if image != "" {
		download.UnregisterSymlink(image, c.machinePath(name, imageFile))
	}
	return os.RemoveAll(trash)
}

// shutDown presses the machines' ACPI power button, and kills the machines that are still running after the timeout.
func (c *Cluster) shutDown(ctx context.Context, nodes []string, timeout time.Duration) (err error) {
	if on := c.filterRunning(nodes); len(on) > 0 && timeout > 0 {
		c.Print("shutting down " + problem.Names(on))
		for begin, pressed := time.Now(), (time.Time{}); len(on) > 0 && time.Since(begin) < timeout; on = c.filterRunning(on) {
			if time.Since(pressed) > powerButtonInterval {
				if err := c.resumePausedMachines(on); err != nil {
					return c.newStillRunningError(on, err)
				}
				for _, name := range on {
					_ = runQMPCommands(c.machinePath(name, qmpSocket), "system_powerdown") // on failure, the next iteration retries
				}
				pressed = time.Now()
			}
			time.Sleep(pollInterval)
			if ctx.Err() != nil {
				return ctx.Err()
			}
		}
		if i := slices.IndexFunc(on, c.isPaused); i >= 0 {
			return c.newStillRunningError(on, c.newPausedError(on[i]))
		}
		if len(on) > 0 {
			c.Print(fmt.Sprintf("cutting the power of %s after %s", problem.Names(on), timeout))
		}
	}
	for _, name := range nodes {
		err = errors.Join(err, stopAndCleanUp(c.machinePath(name, ""), qmpSocket, consoleSocket))
	}
	return err
}

func (c *Cluster) newStillRunningError(nodes []string, paused error) error {
	return fmt.Errorf("%w\nIt stays on, because its last writes are not on the disk. %s cuts the power, and loses them", paused,
		c.Command(append([]string{"down", "-timeout", "0"}, nodes...)...))
}
