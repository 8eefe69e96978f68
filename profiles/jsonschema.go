package profiles

import _ "embed"

// JSONSchema is the shape of a profile's file as a JSON Schema of draft 7, for editors. It is made from this package's types and comments
// by cmd/specdoc (make docs).
//
//go:embed schema.json
var JSONSchema []byte
