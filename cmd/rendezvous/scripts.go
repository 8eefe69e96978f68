package main

import (
	"log/slog"

	"muster/internal/rendezvous/bundle"
	"muster/internal/rendezvous/config"
)

// storeScripts adds the scripts in this binary to the directory that the control plane serves to workers. Few workers
// need them, so a failure does not stop the service.
func storeScripts(cfg config.Config, log *slog.Logger) bundle.Dir {
	dir := bundle.Dir(cfg.DataDir + ".scripts")
	if err := dir.AddFromBinary("/proc/self/exe"); err != nil {
		log.Warn("workers cannot fetch the scripts of this version here", "error", err)
	}
	return dir
}
