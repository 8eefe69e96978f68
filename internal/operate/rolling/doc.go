// Package rolling changes machines while the cluster keeps working. A Batcher says which machines change together, a
// Drainer moves their pods, and a Gate holds each machine to what worked on it before. Between these steps, the Guard
// demands proof that nothing has become worse. Start reading at guard.go.
package rolling

import "muster/internal/operate/kubeapi"

type object = kubeapi.Object
