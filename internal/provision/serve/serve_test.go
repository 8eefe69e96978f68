//go:build linux

package serve

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"muster/internal/operate"
)

func TestMain(m *testing.M) {
	operate.PollInterval = 100 * time.Millisecond
	os.Exit(m.Run())
}

// runningSite is a site with sockets on the loopback interface.
type runningSite struct {
	*site
	ports *Ports
	stop  func()
	shown chan Status
	ended chan error
}

func (s *site) run() *runningSite {
	r := &runningSite{site: s, ports: &Ports{DHCP: silentPort(), PXE: silentPort()}, shown: make(chan Status), ended: make(chan error, 1)}
	var err [3]error
	r.ports.TFTP, err[0] = net.ListenPacket("udp4", "127.0.0.1:0")
	r.ports.HTTP, err[1] = net.Listen("tcp4", "127.0.0.1:0")
	r.ports.Page, err[2] = net.Listen("tcp4", "127.0.0.1:0")
	must(s.t, errors.Join(err[:]...))
	ctx, stop := context.WithCancel(s.t.Context())
	r.stop = stop
	go func() {
		r.ended <- s.Run(ctx, r.ports, func(now Status) {
			select {
			case r.shown <- now:
			default:
			}
		})
	}()
	return r
}

// silent is a port of DHCP at which nobody asks.
type silent struct {
	net.PacketConn
	closed context.Context
	close  func()
}

func silentPort() net.PacketConn {
	closed, cancel := context.WithCancel(context.Background())
	return silent{closed: closed, close: cancel}
}

func (s silent) ReadFrom([]byte) (int, net.Addr, error) {
	<-s.closed.Done()
	return 0, nil, net.ErrClosed
}
func (s silent) Close() error { s.close(); return nil }

func (r *runningSite) dial(from string) (net.Conn, error) {
	return (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).Dial("tcp4", r.ports.HTTP.Addr().String())
}

func (r *runningSite) overHTTP(from, path string, body ...string) (int, string) {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) { return r.dial(from) }}}
	request, _ := http.NewRequest(methodFor(body), "http://gen"+path,
		strings.NewReader(strings.Join(body, "")))
	answer, err := client.Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body)
	return answer.StatusCode, string(text)
}

// tftp sends a packet, and acknowledges all that comes. It returns the data, or the error's text.
func (r *runningSite) tftp(from, request string) (string, error) {
	port, err := net.ListenPacket("udp4", from+":0")
	if err != nil {
		return "", err
	}
	defer port.Close()
	send := []byte(request)
	to := r.ports.TFTP.LocalAddr()
	packet := make([]byte, 2000)
	file := ""
	for last := false; ; {
		if _, err := port.WriteTo(send, to); err != nil || last {
			return file, err
		}
		_ = port.SetReadDeadline(time.Now().Add(5 * time.Second)) // the request may be lost in a full buffer
		n, server, err := port.ReadFrom(packet)
		if err != nil {
			continue
		}
		if file != "" && server.String() != to.String() {
			continue // a request that was sent again has started a second transfer, from another port
		}
		to = server
		if packet[1] != 3 {
			return string(packet[2:n]), nil
		}
		if !bytes.Equal(send[2:], packet[2:4]) {
			file += string(packet[4:n])
			last = n < 516
		}
		send = []byte{0, 4, packet[2], packet[3]}
	}
}

func read(name string, options ...string) string {
	return "\x00\x01" + strings.Join(append([]string{name, "octet"}, options...), "\x00") + "\x00"
}

func TestHundredMachinesAtOnce(t *testing.T) {
	text, names := head, []string{"cp"}
	for n := 3; n < 102; n++ {
		text += fmt.Sprintf("    - {name: n%d, role: worker, address: 192.168.31.%[1]d, mac: \"52:54:00:00:00:%02[1]x\"}\n", n)
		names = append(names, fmt.Sprint("n", n))
	}
	r := newSite(t, text).run()
	var all sync.WaitGroup
	for i, target := range r.targets {
		all.Go(func() {
			m := &blankMachine{ip: fmt.Sprint("127.0.0.", i+2), ask: r.overHTTP}
			offer := r.answerDHCP(discover(m.ip, 0), false)
			loader, err := r.tftp(m.ip, read("pxelinux.0"))
			err = errors.Join(err, m.install())
			if err != nil || offer == nil || len(loader) != 2000 || !bytes.Contains(m.all, target.seed.Bytes()) {
				t.Errorf("%s: %d bytes of the boot loader, %v", m.ip, len(loader), err)
			}
		})
	}
	all.Wait()
	select {
	case err := <-r.ended:
		t.Fatalf("ended before the nodes are Ready: %v", err)
	default:
	}
	r.cluster.Lock()
	r.cluster.view = readyView(names...)
	r.cluster.Unlock()
	must(t, <-r.ended)
}

func TestKeep(t *testing.T) {
	s := newSite(t, head, func(o *Options) { o.KeepServing = true })
	s.cluster.view = readyView("cp")
	r := s.run()
	for now := range r.shown {
		if now.Done {
			break
		}
	}
	select {
	case <-r.shown:
	case err := <-r.ended:
		t.Fatalf("ended with the cluster Ready: %v", err)
	}
}

func TestBadPacketsAndSlowClients(t *testing.T) {
	r := newSite(t, head+worker).run()
	noise, err := net.Dial("udp4", r.ports.TFTP.LocalAddr().String())
	must(t, err)
	defer noise.Close()
	for _, packet := range []string{"", "\x00", "\x00\x01", "\x00\x01ab", "\x00\x04\x00\x01", "\x00\x09....",
		strings.Repeat("\x00\x01", 700)} {
		_, err := noise.Write([]byte(packet))
		must(t, err)
	}
	for request, want := range map[string]string{
		read("shim.efi", "tsize", "0"):                               "tsize\x001600\x00",
		read("linux", "blksize", strings.Repeat("0", 480)+"512"):     "blksize\x00000",
		read("revocations_sku.efi"):                                  "does not exist",
		read("../../etc/passwd"):                                     "does not exist",
		read("config/" + macOf(w1)):                                  "does not exist",
		"\x00\x02shim.efi\x00octet\x00":                              "does not support write",
		read("/shim.efi", "blksize", "-1", "windowsize", "4", "odd"): "shim.efishim.efi",
	} {
		got, err := r.tftp(cp, request)
		must(t, err)
		has(t, got, want)
	}
	got, _ := r.tftp(unknown, read("shim.efi"))
	has(t, got, "no node of the spec")
	if code, _ := r.overHTTP(cp, "/installer/report", strings.Repeat("x", 2<<20)); code == 200 {
		t.Error("a report of 2 MiB is taken")
	}

	// The worker reads nothing of one file, and then opens connections on which it says nothing.
	stalled, err := r.dial(w1)
	must(t, err)
	defer stalled.Close()
	fmt.Fprint(stalled, "GET /initrd HTTP/1.0\r\n\r\n")
	var last net.Conn
	for range maxConnectionsPerIP {
		last, err = r.dial(w1)
		must(t, err)
		defer last.Close()
	}
	_ = last.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := last.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("one machine has more than %d connections: %v", maxConnectionsPerIP, err)
	}
	got, _ = r.tftp(w1, read("shim.efi"))
	has(t, got, "too many")
	must(t, (&blankMachine{ip: cp, ask: r.overHTTP}).install())
	if n, err := io.Copy(io.Discard, stalled); n < int64(len(largeFile)) {
		t.Errorf("the slow reader gets %d bytes: %v", n, err)
	}
	r.stop()
	if !errors.Is(<-r.ended, context.Canceled) {
		t.Error("the end is taken for Ready")
	}
}
