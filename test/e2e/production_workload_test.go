//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// loadClient sends a request each second to a NodePort. After a failure it turns to the next node, as a load balancer would,
// and does not repeat the request.
type loadClient struct {
	mu           sync.Mutex
	sent, failed int
	acknowledged []int // the numbers of all requests that have succeeded
}

// startClient sends requests, which are numbered from 1, until the case ends.
func (p *production) startClient(request func(address string, number int) error) *loadClient {
	c := &loadClient{}
	ctx := p.t.Context()
	var sender sync.WaitGroup
	sender.Go(func() {
		node := 0
		for number := 1; ctx.Err() == nil; number++ {
			err := request(nodeAddress(p.workers[node]), number)
			c.note(number, err)
			if err != nil {
				node = (node + 1) % len(p.workers)
			}
			time.Sleep(time.Second)
		}
	})
	p.t.Cleanup(sender.Wait)
	return c
}

func (c *loadClient) note(number int, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sent++
	if err != nil {
		c.failed++
		return
	}
	c.acknowledged = append(c.acknowledged, number)
}

func (c *loadClient) successes() []int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.acknowledged)
}

// takeCounts describes the requests since its last call.
func (c *loadClient) takeCounts() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts := fmt.Sprintf("%d of %d", c.failed, c.sent)
	c.sent = 0
	c.failed = 0
	return counts
}

// sql runs a statement in the database of machines/production/workload.yaml.
func sql(address, statement string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	psql := exec.CommandContext(ctx, "chroot", productionBuild+"/postgres", "/usr/bin/psql", "--no-psqlrc", "--tuples-only", "--no-align",
		"--command="+statement, "host="+address+" port=30432 user=postgres connect_timeout=5")
	out, err := psql.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	return string(out), nil
}

func (p *production) mustSQL(statement string) (out string) {
	p.t.Helper()
	p.wait(soon, "the database answers", func() string {
		var err error
		out, err = sql(nodeAddress("w1"), statement)
		return unless(err == nil, fmt.Sprint(err))
	})
	return out
}

func shopURL(address string) string { return "http://" + address + ":30081/" }

// startWorkload deploys the database and the shop, and starts their clients.
func (p *production) startWorkload() {
	p.t.Helper()
	p.query("apply", "-f", "machines/production/workload.yaml", "-f", "machines/apply/shop.yaml")
	p.await(patience, "^1 2$", "get", "statefulset/db", "deployment/shop", "-o", "jsonpath={.items[*].status.readyReplicas}")
	p.mustSQL("create table if not exists orders (number int primary key)")
	p.says(p.root("w1", "findmnt -no SOURCE --target /var/lib/data/postgres/PG_VERSION"), "^"+p.machine("w1").device+"$")
	p.writer = p.startClient(func(address string, number int) error {
		_, err := sql(address, fmt.Sprintf("insert into orders values (%d)", number))
		return err
	})
	p.shopper = p.startClient(func(address string, _ int) error {
		_, err := fetch(shopURL(address))
		return err
	})
}

// workloadWorks demands that both clients succeed again, that the database has each row that it has acknowledged, and that
// the NetworkPolicies are enforced.
func (p *production) workloadWorks() {
	p.t.Helper()
	for name, c := range map[string]*loadClient{"the database": p.writer, "the shop": p.shopper} {
		before := len(c.successes())
		p.wait(soon, name+" serves its client", func() string { return unless(len(c.successes()) > before, "it does not") })
	}
	acknowledged := p.writer.successes()
	stored := strings.Fields(p.mustSQL("select number from orders"))
	lost := slices.DeleteFunc(acknowledged, func(number int) bool { return slices.Contains(stored, strconv.Itoa(number)) })
	if len(lost) > 0 {
		p.t.Errorf("the database has lost these acknowledged rows: %v", lost)
	}
	p.await(soon, "^2$", "get", "deployment", "shop", "-o", "jsonpath={.status.readyReplicas}")

	// The shop accepts connections from everywhere, but its own pods may open none. Its Service would not show that,
	// because a pod may always reach itself.
	get := func(namespace, deployment, address string) []string {
		script := "busybox timeout 4 busybox wget -q -O- http://" + address + "/ || echo denied"
		return []string{"-n", namespace, "exec", "deployment/" + deployment, "--", "busybox", "sh", "-c", script}
	}
	shop := p.query("get", "service", "shop", "-o", "jsonpath={.spec.clusterIP}")
	p.await(soon, "^shop-", get("flux-system", "controller", shop)...)
	p.await(soon, "^2$", "-n", "flux-system", "get", "deployment", "controller", "-o", "jsonpath={.status.readyReplicas}")
	controller := p.query("-n", "flux-system", "get", "pods", "--field-selector=status.phase=Running", "-o",
		"jsonpath={.items[0].status.podIP}")
	p.await(soon, "^controller-", get("flux-system", "controller", controller)...)
	p.says(p.query(get("default", "shop", controller)...), "^denied\n$")
}
