package generate_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/render/payload"
)

// BenchmarkGzip compresses a worker's user-data, next to the standard library at the same level. Both reuse their
// compressor.
func BenchmarkGzip(b *testing.B) {
	userData := exampleWorkerUserData(b)
	b.Run("klauspost", func(b *testing.B) {
		var compressed []byte
		for b.Loop() {
			compressed = payload.Gzip(userData)
		}
		b.ReportMetric(float64(len(compressed)), "bytes")
	})
	b.Run("standard", func(b *testing.B) {
		var compressed bytes.Buffer
		w, err := gzip.NewWriterLevel(&compressed, 8)
		if err != nil {
			b.Fatal(err)
		}
		for b.Loop() {
			compressed.Reset()
			w.Reset(&compressed)
			_, err := w.Write(userData)
			if err := errors.Join(err, w.Close()); err != nil {
				b.Fatal(err)
			}
		}
		b.ReportMetric(float64(compressed.Len()), "bytes")
	})
}

// exampleWorkerUserData returns the uncompressed user-data of the example's last node, which is a worker.
func exampleWorkerUserData(b *testing.B) []byte {
	b.Helper()
	var problems problem.List
	result, err := generate.FromFile("../../examples/tutorial/cluster.yaml", generate.ForTests(), &problems)
	if err != nil || len(result.Machines) == 0 {
		b.Fatalf("the example does not render: %v, %v", err, &problems)
	}
	worker := result.Machines[len(result.Machines)-1]
	return result.MachineFile(worker, "user-data").Bytes()
}
