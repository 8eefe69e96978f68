// Package spec defines the types of the cluster spec, its defaults, and its validation rules. Start reading at Cluster
// in schema.go, then Cluster.Default, Cluster.Validate and Cluster.Targets. Package decode reads a file into these
// types and records the position of every value. This package learns about profiles only through Facts, and knows
// nothing about boot configs.
//
// A field is fully described by its struct tags. Package decode documents the tags that it reads. The other tags are:
//
//   - min and max: the bounds of a number. The tag outside is the message for a number out of bounds, and the tag
//     usual is a value to suggest;
//   - pattern: the name of the entry in Patterns that a string, each list item, or each map value must match;
//   - keys: the name of the pattern for a map's keys. The tag words names the entry in AllowedMapKeys that lists all
//     valid keys;
//   - once: the items of the list must be unique. The tag's value is the noun for an item in the error message;
//   - nonEmpty:"true": the list needs at least one item;
//   - tabs:"true": the string is a single line that may contain tabs;
//   - text:"lines" for a multi-line string, and text:"any" for a string that may contain any character;
//   - empty:"true": the string may be empty;
//   - unlisted: a sentence that explains why the help omits the field from its block, and the reference lists it last;
//   - owns: the component flags (PROGRAM/FLAG) and kubeadm config keys (KIND.KEY) that are equivalent to the field. A
//     machine may get the setting in only one of these ways. The KIND * means both InitConfiguration and
//     JoinConfiguration. RUNTIME:KEY is a key in the config of a container runtime;
//   - reserves: flags and keys that are always rejected, because Muster sets them from the field.
//
// Tags that apply to a whole struct are on its field At. oneOf lists keys of which exactly one must be set, and
// atMostOne lists keys of which at most one may be set.
//
// A constraint on a single field is a tag, so that validation and the JSON Schema share one definition. Any other rule
// is a function in validate_AREA.go, because most rules compare several blocks and need the Kubernetes version, the
// profile, and the problems that other rules have reported. testdata/rules.txt has test cases for the rules, and
// RULES.md lists them.
//
// Design notes:
//
//   - Rules read each file next to the spec once, through Facts.ReadFile, and plans get the same contents. A missing
//     manifest is therefore reported with all other problems, before any secrets are created.
//   - ProfileFacts holds the profile itself, because every test would have to fill in a second representation
//     manually.
//   - RegistryFolder, KubeletSetting and ComponentMounts are here and not in package plan, because rules need them
//     before a plan exists. writtenAnyway duplicates the values that the plan writes for kubeadm;
//     TestPlannedDocumentsCanBePasted compares the two.
//   - words.txt holds the hints for keys that come from other tools. gen and its test both read this file.
//   - TestTablesOfRules compares the tables in the rules with the tables generated from the Kubernetes sources. The
//     sudo rules are tested against recorded output of visudo. Three things are not tested against the real program:
//     kubeadm's built-in mounts and files, the config keys of older and newer Docker versions, and a profile's "lacks"
//     fields.
//   - A secondary IP address that several nodes share is only a warning. 10.0.2.15 is not reported at all, because
//     VirtualBox, Vagrant and QEMU give it to every VM in a separate network.
package spec
