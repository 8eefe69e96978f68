# What readers of YAML disagree about.
booleans: [yes, No, "yes", on, OFF, y, n, True, yEs, !!str yes]
numbers: [0644, 0o17, 0x1f, 0888, 1_000, 1.10, 1e3, .5, -0b11, +1, 12345678901234567890, 9007199254740993, 1:30]
texts: [2026-01-02, 2026-01-02T03:04:05Z, "Zürich", "{{ .Release.Name }}", !!binary aGk=, !own text, "", <<, =]
keys: {80: a, on: b, 1.5: c, "no": d, a.b/c: e}
removed: null
twice: {a: 1}
twice: {b: 2}
base: &base {a: 1, b: {c: 2}}
merged: {<<: [*base, {a: 3, d: 4}], b: 5}
mergedLate: {a: 6, <<: *base}
script: |
  one
    two
folded: >-
  one
  two
---
base: {b: {e: 7}}
