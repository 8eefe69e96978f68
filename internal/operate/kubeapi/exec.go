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

// ErrExit says that a command has run and failed. After any other error nobody knows how far it came.
var ErrExit = errors.New("the command failed")

// The first byte of each message of the protocol v4.channel.k8s.io.
const (
	stdin = iota
	stdout
	stderr
	outcome
)

// Exec runs a command in a pod once. The command gets into audit logs, and the input does not. The protocol cannot close
// the input, so the command has to know its length.
func (c *Client) Exec(ctx context.Context, pod string, command []string, input []byte) ([]byte, error) {
	access, turn := c.access.Load(), c.turn.Load()
	if access.InProcess != nil {
		return access.InProcess.Exec(ctx, pod, command, input)
	}
	query := url.Values{"command": command, "stdin": {"true"}, "stdout": {"true"}, "stderr": {"true"}}
	connection, err := access.open(ctx, access.route(turn), pod+"/exec?"+query.Encode())
	if err != nil {
		c.turn.CompareAndSwap(turn, turn+1)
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
			if websocket.Message.Send(connection, append([]byte{stdin}, chunk...)) != nil {
				return // the reader says why
			}
		}
	}()
	return receive(connection)
}

// open returns a WebSocket, or the server's reason for a refusal.
func (a *Access) open(ctx context.Context, way route, path string) (*websocket.Conn, error) {
	config, err := websocket.NewConfig("wss://"+way.server+path, "https://"+way.server)
	if err != nil {
		return nil, err
	}
	config.Protocol = []string{"v4.channel.k8s.io"}
	config.Header = a.header()
	plain, err := way.dial(ctx)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = plain.Close() })() // ends a handshake that hangs
	settings := a.TLS.Clone()
	settings.ServerName = cmp.Or(settings.ServerName, config.Location.Hostname())
	stream := &recorded{Conn: tls.Client(plain, settings), heard: new(bytes.Buffer)}
	connection, err := websocket.NewClient(config, stream)
	if err == nil {
		stream.heard = nil
		return connection, nil
	}
	defer plain.Close()
	if !errors.Is(err, websocket.ErrBadStatus) {
		return nil, err
	}
	response, err := http.ReadResponse(bufio.NewReader(io.MultiReader(stream.heard, stream.Conn)), nil)
	if err != nil {
		return nil, err
	}
	text, _ := io.ReadAll(io.LimitReader(response.Body, 64<<10)) // without it, the code is all that is known
	return nil, refusalIn(response, text)
}

// recorded keeps what is read while heard is set, because package websocket drops the answer to its handshake.
type recorded struct {
	net.Conn
	heard *bytes.Buffer
}

func (r *recorded) Read(into []byte) (int, error) {
	n, err := r.Conn.Read(into)
	if r.heard != nil {
		r.heard.Write(into[:n])
	}
	return n, err
}

// receive needs the status, because a restart of the kubelet ends the stream as the end of the command does.
func receive(connection *websocket.Conn) ([]byte, error) {
	var streams [outcome + 1]bytes.Buffer
	var status Status
	for json.Unmarshal(streams[outcome].Bytes(), &status) != nil {
		var message []byte
		if err := websocket.Message.Receive(connection, &message); err != nil {
			return nil, fmt.Errorf("the connection to the pod has ended: %w", err)
		}
		if len(message) > 0 && message[0] <= outcome {
			streams[message[0]].Write(message[1:])
		}
	}
	switch {
	case status.Status == "Success":
		return streams[stdout].Bytes(), nil
	case status.Reason == "NonZeroExitCode":
		return nil, fmt.Errorf("%w: %s", ErrExit, cmp.Or(strings.TrimSpace(streams[stderr].String()), status.Message))
	}
	return nil, errors.New(status.Message)
}
