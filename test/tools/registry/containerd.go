package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
)

const containerdSocket = "/run/containerd/containerd.sock"

// containerd pulls images as the kubelet and crictl ask it to.
type containerd struct{ connection *grpc.ClientConn }

// startContainerd starts it with its usual configuration. Its images are in memory.
func startContainerd(ctx context.Context, program string) (c containerd, end func(), err error) {
	daemon := exec.CommandContext(ctx, program, "--config", "/etc/containerd/config.toml", "--root", "/tmp/containerd")
	logs, err := os.Create("/run/consumer/runtime.log")
	if err != nil {
		return c, nil, err
	}
	daemon.Stdout, daemon.Stderr = logs, logs
	if err := daemon.Start(); err != nil {
		return c, nil, err
	}
	end = func() { _ = daemon.Process.Kill(); _ = daemon.Wait() }
	c.connection, err = grpc.NewClient("unix://"+containerdSocket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		end()
		return c, nil, err
	}
	for range 600 {
		if _, err = cri.NewImageServiceClient(c.connection).ListImages(ctx, &cri.ListImagesRequest{}); err == nil {
			return c, end, nil
		}
		time.Sleep(100 * time.Millisecond)
	}
	end()
	return c, nil, fmt.Errorf("containerd does not answer: %w", err)
}

func (c containerd) pull(ctx context.Context, p pull) error {
	images := cri.NewImageServiceClient(c.connection)
	image := &cri.ImageSpec{Image: p.Image}
	if p.Pause {
		host := &cri.NamespaceOption{Network: cri.NamespaceMode_NODE} // there is no pod network
		_, started := cri.NewRuntimeServiceClient(c.connection).RunPodSandbox(ctx, &cri.RunPodSandboxRequest{Config: &cri.PodSandboxConfig{
			Metadata: &cri.PodSandboxMetadata{Name: "a", Namespace: "a", Uid: "a"},
			Linux:    &cri.LinuxPodSandboxConfig{SecurityContext: &cri.LinuxSandboxSecurityContext{NamespaceOptions: host}}}})
		status, err := images.ImageStatus(ctx, &cri.ImageStatusRequest{Image: image})
		if err == nil && status.Image == nil { // the pod itself cannot start here, because the image has no program
			err = fmt.Errorf("the image is not there: %w", errors.Join(started))
		}
		return err
	}
	request := &cri.PullImageRequest{Image: image}
	if p.User != "" {
		request.Auth = &cri.AuthConfig{Username: p.User, Password: p.Password}
	}
	if _, err := images.PullImage(ctx, request); err != nil {
		return err
	}
	_, err := images.RemoveImage(ctx, &cri.RemoveImageRequest{Image: image})
	return err
}
