// Package rolling changes machines in batches while the cluster keeps working. A Batcher decides which machines change
// together. A Drainer evicts their pods. A Gate checks each changed machine against its baseline, which records what
// worked before the change. Between these steps, the Guard checks that no machine or workload is less healthy than
// before the run. Start reading at Guard.Check.
//
// Three rules protect workloads. They judge groups: each pod belongs to its owner, and to each Service that selects it.
//
//  1. A pod is evicted only if each of its groups keeps a working pod, and its owner misses no other pod
//     (checkEviction).
//  2. A machine stops its remaining pods only if each of their groups has a working pod outside the batch
//     (Guard.CheckBeforeStop).
//  3. Afterwards, each owner has its working pods back (Guard.Check).
//
// Only the plan makes exceptions, for the groups that it names (nameDowntime), which include those of -accept-downtime.
package rolling

import "muster/internal/operate/kubeapi"

type object = kubeapi.Object
