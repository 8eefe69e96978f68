package kubeapi

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/websocket"

	"muster/internal/base/panics"
)

// ErrCommandFailed means that a command has run, and exited with a non-zero code. After any other error from Exec, it
// is unknown whether the command has run.
var ErrCommandFailed = errors.New("the command failed")

// The channel numbers of the protocol v4.channel.k8s.io. Each message begins with its channel number.
const (
	stdinChannel = iota
	stdoutChannel
	stderrChannel
	statusChannel
)

// Exec runs a command in a pod, without retries. Audit logs record the command, but not the input. The protocol cannot
// close stdin, so the command must know the length of the input.
func (c *Client) Exec(ctx context.Context, pod string, command []string, input []byte) ([]byte, error) {
	access, routeIndex := c.access.Load(), c.routeIndex.Load()
	if access.InProcess != nil {
		return access.InProcess.Exec(ctx, pod, command, input)
	}
	query := url.Values{"command": command, "stdin": {"true"}, "stdout": {"true"}, "stderr": {"true"}}
	connection, err := access.openWebSocket(ctx, access.routeAt(routeIndex), pod+"/exec?"+query.Encode())
	if err != nil {
		c.routeIndex.CompareAndSwap(routeIndex, routeIndex+1)
		return nil, fmt.Errorf("kubectl exec would fail: %w", err)
	}
	// Close blocks on a stuck write. An expired deadline interrupts that write.
	interrupt := func() { _ = connection.SetDeadline(time.Now()) }
	defer connection.Close()
	defer interrupt()
	defer context.AfterFunc(ctx, interrupt)()
	go func() {
		defer panics.Catch()
		for chunk := range slices.Chunk(input, 32<<10) {
			if websocket.Message.Send(connection, append([]byte{stdinChannel}, chunk...)) != nil {
				return // readExecOutput reports the error
			}
		}
	}()
	return readExecOutput(connection)
}

// openWebSocket opens a WebSocket to the API server. If the server rejects the upgrade, the error is a StatusError.
func (a *ClientConfig) openWebSocket(ctx context.Context, way route, path string) (*websocket.Conn, error) {
	config, err := websocket.NewConfig("wss://"+way.server+path, "https://"+way.server)
	if err != nil {
		return nil, err
	}
	config.Protocol = []string{"v4.channel.k8s.io"}
	config.Header = a.requestHeader()
	plain, err := way.dial(ctx)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = plain.Close() })() // interrupts a stuck handshake
	settings := a.TLS.Clone()
	settings.ServerName = cmp.Or(settings.ServerName, config.Location.Hostname())
	stream := &recordingConn{Conn: tls.Client(plain, settings), received: new(bytes.Buffer)}
	connection, err := websocket.NewClient(config, stream)
	if err == nil {
		stream.received = nil
		return connection, nil
	}
	defer plain.Close()
	if !errors.Is(err, websocket.ErrBadStatus) {
		return nil, err
	}
	response, err := http.ReadResponse(bufio.NewReader(io.MultiReader(stream.received, stream.Conn)), nil)
	if err != nil {
		return nil, err
	}
	text, _ := io.ReadAll(io.LimitReader(response.Body, 64<<10)) // without the body, the error has only the status code
	return nil, parseStatusError(response, text)
}

// recordingConn copies all data that is read into the buffer received, unless the buffer is nil. The copy is needed
// because package websocket discards the response to a failed handshake.
type recordingConn struct {
	net.Conn
	received *bytes.Buffer
}

func (r *recordingConn) Read(into []byte) (int, error) {
	n, err := r.Conn.Read(into)
	if r.received != nil {
		r.received.Write(into[:n])
	}
	return n, err
}

// readExecOutput reads messages until the exit status arrives, and returns stdout. The status is required, because a
// kubelet restart closes the stream in the same way as the end of the command.
func readExecOutput(connection *websocket.Conn) ([]byte, error) {
	var streams [statusChannel + 1]bytes.Buffer
	var status StatusError
	for json.Unmarshal(streams[statusChannel].Bytes(), &status) != nil {
		var message []byte
		if err := websocket.Message.Receive(connection, &message); err != nil {
			return nil, fmt.Errorf("the connection to the pod has ended: %w", err)
		}
		if len(message) > 0 && message[0] <= statusChannel {
			streams[message[0]].Write(message[1:])
		}
	}
	switch {
	case status.Status == "Success":
		return streams[stdoutChannel].Bytes(), nil
	case status.Reason == "NonZeroExitCode":
		return nil, fmt.Errorf("%w: %s", ErrCommandFailed, cmp.Or(strings.TrimSpace(streams[stderrChannel].String()), status.Message))
	}
	return nil, errors.New(status.Message)
}
