package spec

import _ "embed"

// JSONSchema is the JSON Schema (draft 7) of a spec file, for editors. cmd/specdoc makes it from the types and
// comments of this package. Validate also checks what depends on several values.
//
//go:embed schema.json
var JSONSchema []byte

// Unlisted is the $comment in JSONSchema of a field with the tag unlisted.
const Unlisted = "unlisted"
