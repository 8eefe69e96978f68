package sitemirror

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestSecondClusterWorksOrIsRefused(t *testing.T) {
	t.Parallel()
	s := filledSite(t)
	fill := func(controlPlane, version, more string) error {
		s.controlPlane = controlPlane
		s.plan(debian13, version, more)
		_, err := s.filler.Fill(t.Context(), s.result)
		return err
	}
	s.filler.Update = true
	must(t, fill("10.0.0.12", "v1.36.1", ""))
	s.serve()
	s.checkPasses()
	s.controlPlane = firstControlPlane
	s.plan(debian13, "v1.37.3", "")
	s.checkPasses()

	if err := fill("10.0.0.13", "v1.37.3", "  architecture: arm64"); !errors.Is(err, ErrOtherCluster) {
		t.Errorf("another architecture: %v", err)
	}
	must(t, os.Remove(filepath.Join(s.folder, "mirror.crt")))
	s.address = "192.168.32.5"
	if err := fill(firstControlPlane, "v1.37.3", ""); !errors.Is(err, ErrOtherCluster) || s.lock().Address != serverAddress+":7481" {
		t.Errorf("another address: %v", err)
	}
	s.filler.Withdraw = []string{"cluster:k8s"}
	must(t, fill(firstControlPlane, "v1.37.3", ""))

	s.filler.Withdraw = nil
	must(t, os.Remove(filepath.Join(s.folder, "mirror.crt")))
	s.address = serverAddress
	must(t, fill(firstControlPlane, "v1.37.3", "")) // a single cluster may move its mirror
}
