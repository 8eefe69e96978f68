//go:build e2e

package charts

import (
	"context"
	"fmt"
	"os"
	"path"
	"testing"
	"time"

	"muster/internal/operate/apply/drift"
	"muster/internal/operate/kubeapi"
)

// TestMain lets the scripts call package drift at their API server.
func TestMain(m *testing.M) {
	action := os.Getenv("DRIVER_ACTION")
	if action == "" {
		os.Exit(m.Run())
	}
	if err := drive(context.Background(), action, os.Getenv("DRIVER_RELEASE")); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

func drive(ctx context.Context, action, name string) error {
	login := func(context.Context) (kubeapi.ClientConfig, error) {
		return kubeapi.FromKubeconfig(os.Getenv("ADMIN"), []string{"10.0.0.1:6443"})
	}
	api, err := kubeapi.New(ctx, login, time.Minute, time.Second)
	if err != nil {
		return err
	}
	revisions, err := drift.ReadRelease(ctx, api, path.Dir(name), path.Base(name))
	if err != nil {
		return err
	}
	holders, err := drift.FindDataHolders(ctx, api)
	if err != nil {
		return err
	}
	release := drift.NewRelease(name, revisions, holders)
	switch action {
	case "compare":
		found, err := (&drift.Comparer{API: api, Manager: drift.HelmManager}).Compare(ctx, release.Deployed)
		for _, e := range found.Edits {
			fmt.Println(e.Manager, e.Field)
		}
		return err
	case "take":
		return drift.RemoveGitOpsManagers(ctx, api, release.Deployed)
	}
	for _, h := range release.Holders {
		if err := driveHolder(ctx, api, action, release, h); err != nil {
			return err
		}
	}
	return nil
}

func driveHolder(ctx context.Context, api *kubeapi.Client, action string, release drift.Release, h drift.DataHolder) error {
	switch {
	case action == "protect":
		return h.Protect(ctx, api)
	case action == "unprotect":
		return h.Unprotect(ctx, api, release.Deployed)
	case release.Declares(h):
	case action == "leftovers":
		fmt.Println(h.Ref())
	case action == "delete":
		return h.Delete(ctx, api)
	default:
		return fmt.Errorf("unknown action %q", action)
	}
	return nil
}
