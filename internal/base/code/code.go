// Package code defines stable identifiers for status problems and plan lines. Alerts and tests match these codes
// instead of message text. A released code keeps its name and its meaning. Start reading at Code.
//
// cmd/specdoc generates docs/reference/generated/codes.md from the comments in status.go and plan.go.
package code

import "fmt"

// Code identifies the cause of a message. It is a struct, so that a misspelled code does not compile.
type Code struct{ name string }

func (c Code) String() string { return c.name }

// IsZero reports whether the code is unset.
func (c Code) IsZero() bool { return c.name == "" }

// MarshalText returns the code's name.
func (c Code) MarshalText() ([]byte, error) { return []byte(c.name), nil }

// UnmarshalText accepts any name, because the rendezvous may be newer than gen.
func (c *Code) UnmarshalText(name []byte) error {
	c.name = string(name)
	return nil
}

// Message is a human-readable text together with the code of its cause.
type Message struct {
	Code Code
	Text string
}

func (m Message) String() string { return m.Text }

// Message returns a Message with this code and the given text.
func (c Code) Message(text string) Message { return Message{c, text} }

// Messagef is like Message, but formats the text.
func (c Code) Messagef(format string, args ...any) Message {
	return Message{c, fmt.Sprintf(format, args...)}
}

// Texts returns the text of each message.
func Texts(messages []Message) (texts []string) {
	for _, m := range messages {
		texts = append(texts, m.Text)
	}
	return texts
}
