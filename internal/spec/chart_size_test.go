package spec

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"strings"
	"testing"
)

// TestChartSize: Helm's limit is for all files together, also for those after Chart.yaml.
func TestChartSize(t *testing.T) {
	const header = "type: application\n"
	const half = maxUnpackedChartSize / 2
	zeros := make([]byte, half)
	for _, c := range []struct {
		last    int
		refused bool
	}{{half - len(header) - 1, false}, {half - len(header), true}} {
		var chart bytes.Buffer
		zipped, _ := gzip.NewWriterLevel(&chart, gzip.BestSpeed) // the level exists
		files := tar.NewWriter(zipped)
		add := func(name string, data []byte) error {
			if err := files.WriteHeader(&tar.Header{Name: "a/" + name, Size: int64(len(data))}); err != nil {
				return err
			}
			_, err := files.Write(data)
			return err
		}
		err := errors.Join(add("Chart.yaml", []byte(header)), add("b", zeros), add("c", zeros[:c.last]), files.Close(), zipped.Close())
		if err != nil {
			t.Fatal(err)
		}
		got, err := readChartMetadata(chart.Bytes())
		if c.refused && (err == nil || !strings.Contains(err.Error(), "100 MiB")) {
			t.Errorf("a chart of 100 MiB gives %v", err)
		}
		if !c.refused && (err != nil || got.Type.V != "application") {
			t.Errorf("a chart just below the limit gives the type %q, and %v", got.Type.V, err)
		}
	}
}
