package cloudinit

import (
	"bytes"
	"io/fs"

	"muster/internal/node"
)

// SplitForDisplay splits user-data into its files and an outline, for users to read. The outline is the decompressed
// cloud-config without write_files, followed by each binary's boothook without the binary. The result is the same for
// both text styles, so a script in a boothook is returned as an ordinary file. The outline omits the digest of the
// files, because the digest changes whenever any file does.
func SplitForDisplay(userData []byte) (outline []byte, files []node.File, err error) {
	configuration, hooked, err := splitHooks(userData)
	if err != nil {
		return nil, nil, err
	}
	configuration, err = unpack(configuration)
	if err != nil {
		return nil, nil, err
	}
	doc, err := readUserData(configuration)
	if err != nil {
		return nil, nil, err
	}
	own := doc.withoutSnippet()
	b, _, err := own.readBootAndOriginals()
	if err != nil {
		return nil, nil, err
	}
	written, err := own.files(b)
	if err != nil {
		return nil, nil, err
	}
	for _, f := range written {
		files = append(files, node.File{Path: f.path, Mode: fs.FileMode(f.mode), Owner: f.owner, Group: f.group, Contents: f.contents})
	}
	files = append(files, hooked.scripts...)
	if doc.snippet != nil {
		files = append(files, node.File{Path: node.SnippetPart, Contents: doc.snippet})
	}
	doc.snippet = nil
	doc.WriteFiles = nil
	rest, err := doc.marshal(plainStyle)
	if err != nil {
		return nil, nil, err
	}
	outline = bytes.Replace(rest.Bytes(), []byte(writeFilesKey), nil, 1)
	outline = bytes.ReplaceAll(outline, []byte(b.digest), []byte("DIGEST"))
	for _, p := range hooked.programs {
		head, _, _ := bytes.Cut(boothookOf(p, b.done).text, []byte(programBody))
		outline = append(append(append(outline, "#cloud-boothook\n"...), head...), programBody...)
	}
	return outline, files, nil
}
