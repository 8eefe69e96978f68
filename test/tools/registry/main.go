// registry serves images on this machine's own loopback device, and lets a container runtime pull them. It is for
// test/support/consumer, which runs it in a network namespace of its own.
//
//	registry SETTINGS containerd PROGRAM
//	registry SETTINGS crio
//	registry SETTINGS docker
//
// SETTINGS is a JSON file with the type settings. For each pull it prints the image and the outcome, and then the users with whom
// the servers gave it away.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
)

// settings say what to serve, and what to pull.
type settings struct {
	Servers []*server
	Pulls   []pull
}

// pull is one image that a runtime pulls.
type pull struct {
	Image string
	// User and Password are those that the kubelet sends, from a pod's pull secret. They may be empty.
	User, Password string
	// Pause makes the runtime pull the image by itself, for the start of a pod.
	Pause bool
}

// puller is a container runtime.
type puller interface {
	pull(ctx context.Context, p pull) error
}

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) < 2 {
		return errors.New("usage: registry SETTINGS containerd PROGRAM | registry SETTINGS crio|docker")
	}
	text, err := os.ReadFile(args[0])
	if err != nil {
		return err
	}
	var all settings
	if err := json.Unmarshal(text, &all); err != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, "ip", "link", "set", "lo", "up").CombinedOutput(); err != nil {
		return fmt.Errorf("the loopback device: %w: %s", err, out)
	}
	for _, s := range all.Servers {
		if err := s.start(); err != nil {
			return fmt.Errorf("the registry at %s: %w", s.Address, err)
		}
	}
	var with puller = crio{}
	switch args[1] {
	case "containerd":
		c, end, err := startContainerd(ctx, args[2])
		if err != nil {
			return err
		}
		defer end()
		with = c
	case "docker":
		d, end, err := startDocker(ctx)
		if err != nil {
			return err
		}
		defer end()
		with = d
	}
	for _, p := range all.Pulls {
		outcome := "pulled"
		if err := with.pull(ctx, p); err != nil {
			outcome = err.Error()
		}
		var users []string
		for _, s := range all.Servers {
			users = append(users, s.gaveTo()...)
		}
		fmt.Printf("%s: %s; %s\n", p.Image, outcome, strings.Join(users, ", "))
	}
	return nil
}

// tagged returns the name of an image at a server that has no certificate.
func tagged(host, image string) (name.Reference, error) {
	return name.ParseReference(host+"/"+image, name.Insecure)
}
