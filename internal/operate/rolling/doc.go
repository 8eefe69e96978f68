// Package rolling changes machines in batches while the cluster keeps working. A Batcher decides which machines change
// together. A Drainer evicts their pods. A Gate checks each changed machine against its baseline, which records what
// worked before the change. Between these steps, the Guard checks that no machine or workload is less healthy than
// before the run. Start reading at Guard.Check.
package rolling

import "muster/internal/operate/kubeapi"

type object = kubeapi.Object
