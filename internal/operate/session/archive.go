package session

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"sync"

	"muster/templates"
)

// packedScripts has the results of packedScript, and compressors has writers of gzip, which take a MiB each.
var (
	packedScripts sync.Map
	compressors   = sync.Pool{New: func() any {
		compressor, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
		return compressor
	}}
)

// packedScript returns the beginning of each job's archive, which is most of it. gzip reads the parts as one stream.
func packedScript(manager string) ([]byte, error) {
	if packed, known := packedScripts.Load(manager); known {
		return packed.([]byte), nil
	}
	script, err := templates.ApplyScript(manager)
	if err != nil {
		return nil, err
	}
	packed, err := pack(map[string][]byte{"apply.sh": script}, (*tar.Writer).Flush)
	if err != nil {
		return nil, err
	}
	packedScripts.Store(manager, packed)
	return packed, nil
}

// pack returns a part of a tar.gz. end is Close for the last part, and Flush for another.
func pack(files map[string][]byte, end func(*tar.Writer) error) ([]byte, error) {
	var packed bytes.Buffer
	compressor := compressors.Get().(*gzip.Writer)
	defer compressors.Put(compressor)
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
