package main

import (
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"muster/internal/base/version"
	"muster/internal/project"
	"muster/internal/provision/vm"
)

// processEnv is everything that a run of gen gets from outside. Commands do not ask the os package for it, so tests can run
// many commands at once.
type processEnv struct {
	// dir is the directory that relative paths start from. If it is empty, that is the working directory.
	dir            string
	getenv         func(name string) string
	stdin          *os.File
	stdout, stderr io.Writer
	release        version.Release
	now            func() time.Time
	// rendezvousBinary returns the embedded rendezvous binary for an architecture.
	rendezvousBinary func(architecture string) ([]byte, error)
	// host is the computer on which gen up runs virtual machines.
	host vm.Host
	// dial connects to the servers that the machines download from.
	dial func(ctx context.Context, network, address string) (net.Conn, error)
}

func currentProcessEnv() *processEnv {
	return &processEnv{getenv: os.Getenv, stdin: os.Stdin, stdout: os.Stdout, stderr: os.Stderr, release: version.Current(), now: time.Now,
		rendezvousBinary: project.BuiltinRendezvousBinary, host: vm.CurrentHost(), dial: new(net.Dialer).DialContext}
}

// path resolves a file name from the command line or the environment. It keeps a trailing separator, which marks a directory.
func (p *processEnv) path(name string) string {
	if p.dir == "" || name == "" || name == standardInput || filepath.IsAbs(name) {
		return name
	}
	return p.dir + string(filepath.Separator) + name
}

// homeDir returns the user's home directory, or "" if there is none.
func (p *processEnv) homeDir() string {
	if runtime.GOOS == "windows" {
		return p.getenv("USERPROFILE")
	}
	return p.getenv("HOME")
}
