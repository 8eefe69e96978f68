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

// ErrCommandFailed says that a command has run and failed. After any other error nobody knows how far it came.
var ErrCommandFailed = errors.New("the command failed")

// The first byte of each message of the protocol v4.channel.k8s.io.
const (
	stdinChannel = iota
	stdoutChannel
	stderrChannel
	statusChannel
)

// Exec runs a command in a pod once. The command gets into audit logs, and the input does not. The protocol cannot close
// the input, so the command has to know its length.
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
	// Close waits for a write that hangs, and a deadline in the past ends that.
	interrupt := func() { _ = connection.SetDeadline(time.Now()) }
	defer connection.Close()
	defer interrupt()
	defer context.AfterFunc(ctx, interrupt)()
	go func() {
		defer panics.Catch()
		for chunk := range slices.Chunk(input, 32<<10) {
			if websocket.Message.Send(connection, append([]byte{stdinChannel}, chunk...)) != nil {
				return // the reader says why
			}
		}
	}()
	return readExecOutput(connection)
}

// openWebSocket returns a WebSocket, or the server's reason for a refusal.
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
	defer context.AfterFunc(ctx, func() { _ = plain.Close() })() // ends a handshake that hangs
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
	text, _ := io.ReadAll(io.LimitReader(response.Body, 64<<10)) // without it, the code is all that is known
	return nil, parseStatusError(response, text)
}

// recordingConn keeps what is read while heard is set, because package websocket drops the answer to its handshake.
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

// readExecOutput needs the status, because a restart of the kubelet ends the stream as the end of the command does.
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
