// Package rolling changes machines while the cluster keeps working. A Batcher says which of them change together, a
// Drainer moves their pods, and a Gate holds each one to what worked on it before.
package rolling

import "muster/internal/operate/kubeapi"

type object = kubeapi.Object
