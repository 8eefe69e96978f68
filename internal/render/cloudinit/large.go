package cloudinit

import (
	"bytes"

	"gopkg.in/yaml.v3"

	"muster/internal/render/payload"
)

// The forms of large files, on their way into user-data and back.
var (
	encodedContents payload.Cache[writeFile]
	contentYAML     payload.Cache[[]byte]
	parsedContents  payload.Cache[text]
	plainContents   payload.Cache[[]byte]
	base64Contents  payload.Cache[[]byte]
	gzipContents    payload.Cache[[]byte]
)

// contentKey begins the last value of an entry of write_files. No line of a text begins so, because these have blockIndent.
const (
	contentKey  = "    content: "
	blockIndent = "      "
)

// parseUserData is yaml.Unmarshal, which gets each large content by itself, and only once.
func parseUserData(body []byte) (user userData, err error) {
	outline := make([]byte, 0, payload.Limit)
	large := map[int][]byte{}
	for i := 0; ; i++ {
		start := bytes.Index(body, []byte("\n"+contentKey)) + 1
		if start == 0 {
			break
		}
		content := firstValue(body[start:])
		outline = append(outline, body[:start]...)
		body = body[start+len(content):]
		if len(content) >= payload.Large {
			large[i] = content
			content = []byte(contentKey + "\"\"\n")
		}
		outline = append(outline, content...)
	}
	if err := yaml.Unmarshal(append(outline, body...), &user); err != nil {
		return user, err
	}
	for i, content := range large {
		if i >= len(user.WriteFiles) {
			return user, errMore
		}
		user.WriteFiles[i].Content, err = payload.Once(&parsedContents, content, parseContent)
		if err != nil {
			return user, err
		}
	}
	return user, nil
}

// firstValue returns the first line, and the literal block after it.
func firstValue(lines []byte) []byte {
	end := 0
	for line := range bytes.Lines(lines) {
		if end > 0 && line[0] != '\n' && !bytes.HasPrefix(line, []byte(blockIndent)) {
			break
		}
		end += len(line)
	}
	return lines[:end]
}

func parseContent(content []byte) (text, error) {
	var w writeFile
	err := yaml.Unmarshal(content, &w)
	return w.Content, err
}
