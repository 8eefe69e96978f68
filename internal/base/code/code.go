// Package code has the stable identifiers of status problems and plan lines, which alerts and tests match in place of
// sentences. A released code keeps its name and its meaning.
//
// cmd/specdoc generates docs/codes.md from the comments in status.go and plan.go.
package code

import "fmt"

// Code identifies the cause of a message. It is a struct, so that a misspelled code does not compile.
type Code struct{ name string }

func (c Code) String() string { return c.name }

// IsZero reports whether there is no code.
func (c Code) IsZero() bool { return c.name == "" }

// MarshalText returns the name.
func (c Code) MarshalText() ([]byte, error) { return []byte(c.name), nil }

// UnmarshalText accepts any name, because the rendezvous may be newer than gen.
func (c *Code) UnmarshalText(name []byte) error {
	c.name = string(name)
	return nil
}

// Message is a text with the code of its cause.
type Message struct {
	Code Code
	Text string
}

func (m Message) String() string { return m.Text }

// Message returns a text with this code.
func (c Code) Message(text string) Message { return Message{c, text} }

// Messagef returns a formatted text with this code.
func (c Code) Messagef(format string, args ...any) Message {
	return Message{c, fmt.Sprintf(format, args...)}
}

// Texts returns the messages without their codes.
func Texts(messages []Message) (texts []string) {
	for _, m := range messages {
		texts = append(texts, m.Text)
	}
	return texts
}
