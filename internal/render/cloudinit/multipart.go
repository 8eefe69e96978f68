package cloudinit

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/mail"

	"muster/internal/node"
)

// User-data with programs is a MIME message: the configuration, readable or packed, and then a boothook for each
// large script and each program.
//
// The boundary is in no part. Its line begins with a hyphen. No line of base64 and of our scripts does, and the
// configuration indents its lists and texts. The line feed before the boundary belongs to it, not to the part.
const (
	boundary        = "muster"
	multipartHeader = "MIME-Version: 1.0\nContent-Type: multipart/mixed; boundary=\"" + boundary + "\"\n"
	partStart       = "\n--" + boundary + "\n"
	messageEnd      = "\n--" + boundary + "--\n"
	// cloud-init decides by these types what to do with a part.
	cloudConfig  = "text/cloud-config"
	boothookType = "text/cloud-boothook"
)

// hooks are what the boothooks of user-data install.
type hooks struct {
	scripts  []node.File
	programs []node.Program
}

// withHooks returns user-data with the configuration and the boothooks, in pieces. Without programs it is the
// configuration alone.
func withHooks(configuration []byte, h hooks, done string) [][]byte {
	if len(h.programs) == 0 {
		return [][]byte{configuration}
	}
	start := multipartHeader + partStart
	if bytes.HasPrefix(configuration, []byte(Header)) {
		start += partHeader(cloudConfig)
	}
	message := [][]byte{[]byte(start), configuration} // a packed one has its part's header already
	for _, f := range h.scripts {
		message = append(message, []byte(partStart+partHeader(boothookType)), scriptBoothook(f, done))
	}
	for _, p := range h.programs {
		message = append(message, []byte(partStart+partHeader(boothookType)), boothookOf(p, done).text)
	}
	return append(message, []byte(messageEnd))
}

// consistsOf reports whether data is the pieces in order.
func consistsOf(data []byte, pieces [][]byte) bool {
	for _, piece := range pieces {
		rest, begins := bytes.CutPrefix(data, piece)
		if !begins {
			return false
		}
		data = rest
	}
	return len(data) == 0
}

func partHeader(contentType string) string {
	return "MIME-Version: 1.0\nContent-Type: " + contentType + "; charset=\"us-ascii\"\nContent-Transfer-Encoding: 7bit\n\n"
}

// splitHooks is the inverse of withHooks. It uses a MIME reader that is not ours. To see that there is nothing
// else, the caller makes the message again and compares.
func splitHooks(userData []byte) (configuration []byte, h hooks, err error) {
	if !bytes.HasPrefix(userData, []byte(multipartHeader)) {
		return userData, hooks{}, nil
	}
	message, err := mail.ReadMessage(bytes.NewReader(userData))
	if err != nil {
		return nil, hooks{}, err
	}
	_, parameters, err := mime.ParseMediaType(message.Header.Get("Content-Type"))
	if err != nil {
		return nil, hooks{}, err
	}
	rest := userData[len(multipartHeader):]
	r := multipart.NewReader(message.Body, parameters["boundary"])
	for {
		part, err := r.NextRawPart()
		if errors.Is(err, io.EOF) {
			return configuration, h, nil
		}
		if err != nil {
			return nil, hooks{}, err
		}
		size, err := io.Copy(io.Discard, part) // a program has megabytes, which are there already
		if err != nil {
			return nil, hooks{}, err
		}
		if _, rest, _ = bytes.Cut(rest, []byte("\n\n")); size > int64(len(rest)) {
			return nil, hooks{}, errMore
		}
		body := rest[:size:size]
		rest = rest[size:]
		switch contentType, _, err := mime.ParseMediaType(part.Header.Get("Content-Type")); {
		case err != nil:
			return nil, hooks{}, err
		case configuration == nil && contentType == cloudConfig:
			configuration = body
		case configuration == nil && contentType == packedType:
			configuration = append([]byte(packedHeader), body...)
		case contentType == boothookType:
			if err := h.add(body); err != nil {
				return nil, hooks{}, err
			}
		default:
			return nil, hooks{}, fmt.Errorf("a part of type %s is unknown or one too many", contentType)
		}
	}
}

// add reads a boothook. To see that the rest of it is right, the caller makes it again and compares.
func (h *hooks) add(hook []byte) error {
	if script, err := cutHook(hook, scriptHookBody); err == nil {
		h.scripts = append(h.scripts, script)
		return nil
	}
	p, err := readProgram(hook)
	h.programs = append(h.programs, p)
	return err
}
