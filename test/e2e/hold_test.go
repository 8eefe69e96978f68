//go:build e2e

package e2e

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

var holdAt []string

func init() {
	const usage = "keep the containers of a case running after: boot, failure, or boot,failure"
	flag.Func("hold", usage, func(value string) error {
		holdAt = strings.Split(value, ",")
		for _, moment := range holdAt {
			if moment != "boot" && moment != "failure" {
				return errors.New("write boot, failure, or boot,failure")
			}
		}
		return nil
	})
}

// hostPID is this process's ID outside its namespaces. It is read before enter mounts another /proc.
var hostPID, errHostPID = os.Readlink("/proc/self")

// heldScript follows the variables that hold sets. The harness keeps the file NAME.pid of each machine current.
const heldScript = `
if [ "$(readlink "/proc/$pid/ns/net")" != "$network" ]; then echo "this cluster is gone" >&2; exit 1; fi
enter() { exec nsenter --target "$pid" --mount --net --pid env --chdir="$folder" HOME="$folder" "$@"; }
answer() {
  echo "$1" >"$folder/answer.new" && mv "$folder/answer.new" "$folder/answer"
  while [ -e "$folder/answer" ]; do sleep 1; done
}
verb=${1:?write run, on, boot, cut, wipe, retry, next or end}
shift
case $verb in
run) enter "$@" ;;
on) first=$(cat "$folder/$1.pid") && shift && enter HOME=/root PATH="/opt/bin:$PATH" nsenter --all --root --wd --target "$first" "$@" ;;
boot | cut | wipe) answer "$verb ${1:?write the name of a machine} $2" ;;
retry | next | end) answer "$verb" ;;
*) echo "write run, on, boot, cut, wipe, retry, next or end" >&2; exit 2 ;;
esac
`

const heldHelp = `the cluster is held after its %[1]s. Its spec is %[3]s. As root:
  %[2]s run /PATH/gen apply -yes   runs a command next to the spec, in the machines' network
  %[2]s on cp1 kubectl get nodes   runs a command on a machine, or a shell without one
  %[2]s boot w1 [POOL]             switches a machine on; a blank one takes its boot config, or its pool's, from out/
  %[2]s cut w1                     cuts its power
  %[2]s wipe w1                    cuts its power, and gives it a blank disk
  %[2]s retry                      runs a part that has failed again, with the gen that is now %[4]s
  %[2]s next                       goes on with the next part
  %[2]s end                        ends the case`

// holdAfterBoot holds the cluster at the first call.
func (c *cluster) holdAfterBoot() {
	c.t.Helper()
	if c.heldBoot {
		return
	}
	c.heldBoot = true
	if c.hold("boot") == "end" {
		c.heldFailure = true
		c.t.Fatal("ended while it was held")
	}
}

// holdIfFailed holds the cluster of a test that has failed, unless it was already held for a failure.
func (c *cluster) holdIfFailed() {
	if !c.t.Failed() || c.heldFailure {
		return
	}
	c.heldFailure = true
	c.hold("failure")
}

// hold waits for a person if -hold names the moment. It returns their answer, or "" if it has not waited.
func (c *cluster) hold(moment string) string {
	c.t.Helper()
	if !slices.Contains(holdAt, moment) {
		return ""
	}
	must(c.t, errHostPID)
	network, err := os.Readlink("/proc/self/ns/net")
	must(c.t, err)
	script := absolute(runs + "/held")
	variables := fmt.Sprintf("#!/bin/sh\npid=%s network='%s' folder=$(realpath \"${0%%/*}\")/%s", hostPID, network,
		strings.TrimPrefix(c.dir, runs+"/"))
	must(c.t, os.WriteFile(script, []byte(variables+heldScript), 0o700))
	defer os.Remove(script)
	c.t.Logf(heldHelp, moment, script, absolute(c.spec()), absolute(build+"/gen"))
	for {
		for _, m := range c.machines {
			file := filepath.Join(c.dir, m.name+".pid")
			must(c.t, os.WriteFile(file+".new", []byte(strconv.Itoa(m.firstProcess())), 0o600))
			must(c.t, os.Rename(file+".new", file))
		}
		text, _ := os.ReadFile(c.dir + "/answer") // mostly there is none
		answer := strings.Fields(string(text))
		if len(answer) > 1 {
			c.switchMachine(answer[0], answer[1], answer[2:])
		}
		if len(answer) > 0 {
			must(c.t, os.Remove(c.dir+"/answer"))
		}
		if len(answer) == 1 {
			return answer[0]
		}
		time.Sleep(2 * time.Second)
	}
}

// switchMachine does for a person what they would do at the machine. A mistake of theirs does not end the case.
func (c *cluster) switchMachine(verb, name string, pools []string) {
	m := c.machine(name)
	seed := m.seed
	if len(pools) > 0 {
		seed = filepath.Join(c.dir, "out/pools", pools[0])
	}
	_, missing := os.Stat(seed + "/user-data")
	switch {
	case verb == "cut":
		m.cut(c.t)
	case verb == "wipe":
		c.lose(name)
	case m.running():
		c.t.Logf("%s is on already", name)
	case missing != nil:
		c.t.Logf("%s has no boot config: %v", name, missing)
	case len(pools) > 0:
		c.fromPool(pools[0], name)
		m.boot(c.t)
	default:
		m.boot(c.t)
	}
}

// saveSpec returns a function that takes later changes of the spec back.
func (c *cluster) saveSpec() (restore func()) {
	text := trimmed(c.t, c.spec())
	return func() { c.writeSpec(text + "\n") }
}

// part runs a subtest on the cluster. A part works without those before it, so that -run can choose it. A failure ends
// the case, because the cluster's state is unknown then.
func (c *cluster) part(name string, test func()) {
	parent := c.t.(*testing.T)
	restore := c.saveSpec()
	passed := parent.Run(name, func(t *testing.T) {
		c.t = t
		test()
	})
	c.t = parent
	if passed {
		return
	}
	c.heldFailure = true
	switch c.hold("failure") {
	case "next":
	case "retry":
		restore()
		c.part(name, test)
	default:
		parent.FailNow()
	}
}
