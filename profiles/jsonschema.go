package profiles

import _ "embed"

// JSONSchema is the JSON Schema (draft 7) of a profile file, for editors. cmd/specdoc generates it from this package's
// types and comments (make docs).
//
//go:embed schema.json
var JSONSchema []byte
