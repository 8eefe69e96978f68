package cloudinit

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"sync"

	"muster/internal/base/shell"
	"muster/internal/node"
	"muster/internal/render/payload"
)

// programHead and programBody are a boothook, a script that cloud-init runs at every boot before it reads its
// configuration. The values are between them, and the compressed program in base64 is after them. While the file
// $done is missing, the script installs the program unless it is there and whole. So it repairs by itself what a
// power cut left, because the repair of write_files does not know the program. The new program gets its name only
// when it is whole and on the disk.
//
// The script reads the program from its own file, and ends before the shell would have to parse it. It uses only what
// the shells and coreutils of CentOS 7 have (sync takes no file there). Like write_files, it sets the SELinux label
// that the policy has for the path.
const (
	programHead   = "#!/bin/sh\n"
	decodeProgram = " | base64 -d | gzip -d"
	programBody   = `set -e
umask 022
[ ! -e "$done" ] || exit 0
whole() { [ -f "$1" ] && [ "$(sha256sum <"$1")" = "$digest  -" ]; }
if ! whole "$file"; then
  new=$file.unpacking
  rm -rf -- "$new"
  mkdir -p -- "$(dirname -- "$file")"
  sed '1,/^exit$/d' "$0"` + decodeProgram + ` >"$new" || :
  if ! whole "$new"; then
    echo "$file cannot be unpacked: is the disk full?" >&2
    rm -f -- "$new"
    exit 1
  fi
  chmod -- "$mode" "$new"
  sync
  mv -fT -- "$new" "$file"
  ! command -v restorecon >/dev/null || restorecon -- "$file"
fi
chown -- root:root "$file"
chmod -- "$mode" "$file"
exit
`
)

// programLine is how many bytes of a compressed program are in one line of base64. Lines are long, because
// cloud-init's MIME parser needs the same time for each. A message's lines may have 998 characters (RFC 5322, 2.1.1).
const programLine = 720

// boothook is the part of a message with a program.
type boothook struct {
	text []byte
	// gzip is the compressed program that the text was made from.
	gzip []byte
	// read returns the result of readBoothook for the text, which runs once.
	read func() (node.Program, error)
}

// boothooks keeps those that were made. All control planes of a cluster have the same one, with six megabytes.
var boothooks payload.Cache[boothook]

// boothookOf returns the boothook of a program. done is the machine's file of that name.
func boothookOf(p node.Program, done string) boothook {
	head := append(hookValues(p.Path, p.Mode, p.SHA256, done), programBody...)
	made, _ := boothooks.Get(head, func() (boothook, error) { return newBoothook(head, p.Gzip), nil })
	if !bytes.Equal(made.gzip, p.Gzip) { // the same program, compressed in another way
		return newBoothook(head, p.Gzip)
	}
	return made
}

// hookValues returns the lines of a boothook before its body.
func hookValues(path string, mode fs.FileMode, digest, done string) []byte {
	return fmt.Appendf(nil, "%sfile=%s\nmode=%04o\ndigest=%s\ndone=%s\n", programHead, shell.Quote(path), mode.Perm(), digest,
		shell.Quote(done))
}

// cutHook returns the file that a boothook with this body installs. Its contents are as the boothook has them.
func cutHook(hook []byte, body string) (node.File, error) {
	lines := bytes.SplitN(hook, []byte("\n"), 6)
	contents, isHook := bytes.CutPrefix(lines[len(lines)-1], []byte(body))
	if !isHook {
		return node.File{}, fmt.Errorf("a part is not the boothook of a program or a script")
	}
	mode, err := strconv.ParseUint(strings.TrimPrefix(string(lines[2]), "mode="), 8, 12)
	if err != nil {
		return node.File{}, fmt.Errorf("a boothook's mode: %w", err)
	}
	path := unquote(strings.TrimPrefix(string(lines[1]), "file="))
	return node.File{Path: path, Mode: fs.FileMode(mode), Owner: root, Group: root, Contents: contents}, nil
}

func newBoothook(head, gzip []byte) boothook {
	text := slices.Grow(slices.Clip(head), base64.StdEncoding.EncodedLen(len(gzip))+len(gzip)/programLine+4)
	for line := range slices.Chunk(gzip, programLine) {
		text = append(base64.StdEncoding.AppendEncode(text, line), '\n')
	}
	return boothook{text, gzip, sync.OnceValues(func() (node.Program, error) {
		p, err := readBoothook(text)
		if bytes.Equal(p.Gzip, gzip) {
			p.Gzip = gzip // megabytes, which are kept once
		}
		return p, err
	})}
}

// readProgram is the inverse of boothookOf for the program. To see that the rest is right, the caller makes the
// boothook again and compares.
func readProgram(text []byte) (node.Program, error) {
	if made, known := boothooks.Find(func(b boothook) bool { return bytes.Equal(b.text, text) }); known {
		return made.read()
	}
	return readBoothook(text)
}

// readBoothook returns a program with the digest and size of its real bytes.
func readBoothook(text []byte) (node.Program, error) {
	f, err := cutHook(text, programBody)
	if err != nil {
		return node.Program{}, err
	}
	p := node.Program{Path: f.Path, Mode: f.Mode}
	if p.Gzip, err = base64.StdEncoding.Strict().AppendDecode(nil, f.Contents); err != nil {
		return node.Program{}, fmt.Errorf("the boothook of %s: %w", p.Path, err)
	}
	if p.SHA256, p.Size, err = payload.Measure(p.Gzip, payload.ProgramLimit); err != nil {
		return node.Program{}, fmt.Errorf("the boothook of %s: %w", p.Path, err)
	}
	return p, nil
}

// unquote is the inverse of shell.Quote.
func unquote(quoted string) string {
	word := strings.TrimSuffix(strings.TrimPrefix(quoted, "'"), "'")
	return strings.ReplaceAll(word, `'\''`, "'")
}
