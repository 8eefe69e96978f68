package session

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"sync"

	"muster/templates"
)

// packedScriptCache caches the results of packApplyScript. gzipWriterPool reuses gzip writers, which take a MiB each.
var (
	packedScriptCache sync.Map
	gzipWriterPool    = sync.Pool{New: func() any {
		compressor, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
		return compressor
	}}
)

// packApplyScript returns the compressed apply.sh, which is the first and largest part of each job's archive. gzip
// reads the concatenated parts as one stream.
func packApplyScript(manager string) ([]byte, error) {
	if packed, known := packedScriptCache.Load(manager); known {
		return packed.([]byte), nil
	}
	script, err := templates.ApplyScript(manager)
	if err != nil {
		return nil, err
	}
	packed, err := packTarGzipPart(map[string][]byte{"apply.sh": script}, (*tar.Writer).Flush)
	if err != nil {
		return nil, err
	}
	packedScriptCache.Store(manager, packed)
	return packed, nil
}

// packTarGzipPart returns one part of a tar.gz archive. end is tar.Writer.Close for the last part, and
// tar.Writer.Flush for any other part.
func packTarGzipPart(files map[string][]byte, end func(*tar.Writer) error) ([]byte, error) {
	var packed bytes.Buffer
	compressor := gzipWriterPool.Get().(*gzip.Writer)
	defer gzipWriterPool.Put(compressor)
	compressor.Reset(&packed)
	writer := tar.NewWriter(compressor)
	for name, contents := range files {
		if err := writer.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(contents))}); err != nil {
			return nil, err
		}
		if _, err := writer.Write(contents); err != nil {
			return nil, err
		}
	}
	err := errors.Join(end(writer), compressor.Close())
	return packed.Bytes(), err
}
