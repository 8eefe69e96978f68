package main

import (
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"muster/internal/base/version"
	"muster/internal/project"
	"muster/internal/provision/vm"
)

// processEnv holds the external dependencies of one run of gen, such as the environment, the standard streams and the
// clock. Commands use it instead of the os package, so tests can run many commands in parallel.
type processEnv struct {
	// dir is the base directory for relative paths. If it is empty, the working directory is used.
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

// hasTemporaryHome reports whether the home directory disappears after this run, as in a CI job or in gen's container
// image. Jenkins and Azure Pipelines do not always set CI.
func (p *processEnv) hasTemporaryHome() bool {
	isSet := func(name string) bool {
		return !slices.Contains([]string{"", "0", "false"}, strings.ToLower(p.getenv(name)))
	}
	return slices.ContainsFunc([]string{"CI", "JENKINS_URL", "TF_BUILD"}, isSet) || p.getenv("HOME") == "/tmp"
}

// path resolves a file name from the command line or the environment against dir. It keeps a trailing separator, which
// marks a directory.
func (p *processEnv) path(name string) string {
	if p.dir == "" || name == "" || name == standardInput || filepath.IsAbs(name) {
		return name
	}
	return p.dir + string(filepath.Separator) + name
}
