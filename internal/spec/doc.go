// Package spec has the types of the cluster spec, its defaults, and the rules that a spec has to meet. Package decode
// reads a file into these types and keeps the place of every value. This package knows of profiles only what Facts
// tells it, and nothing of documents.
//
// A field's struct tags say everything about the field. Package decode explains its own tags. The others are
//
//   - min and max: the bounds of a number. outside is the message about a number beyond them, and usual is a good
//     value for the advice;
//   - pattern: the name of the form of a string, of each item of a list, or of each value of a map. Forms has them all;
//   - keys: the name of the form of a map's keys. words is the name of a list in Words with all keys that are allowed;
//   - once: what the string is called, if a list has it only once;
//   - nonEmpty:"true": the list needs an item;
//   - tabs:"true": the string is one line, and may have tabs;
//   - text:"lines" for a string of several lines, and text:"any" for one that may have every character;
//   - empty:"true": the string may be empty;
//   - unlisted: why the help leaves the field out of its block, and the reference has it at its end, as a sentence;
//   - owns: flags of programs (PROGRAM/FLAG) and keys of kubeadm's documents (KIND.KEY) that mean the same as the
//     field. A machine may get the setting by only one of them. The KIND * means both InitConfiguration and
//     JoinConfiguration. RUNTIME:KEY is a key in the configuration of a container runtime;
//   - reserves: flags and keys that are refused everywhere, because Muster sets them from the field.
//
// The tags of a struct are at its field At: oneOf lists keys of which exactly one has to be there, and atMostOne keys
// of which only one may be there.
//
// What one field allows by itself is a tag, so that the rule and the JSON Schema have the same expression. A rule
// that looks at more is a function in validate_AREA.go, because most compare several blocks, and need the Kubernetes
// version, the profile, and what other rules have reported. Their cases in testdata/rules.txt name the fields, and
// RULES.md lists them.
//
//   - Rules read each file next to the spec once, through Facts.ReadFile, and plans get the same contents. So a
//     missing manifest is reported with all other problems, and before any secrets are made.
//   - ProfileFacts has the profile itself, because a second form of it would have to be filled in by hand in each
//     test.
//   - RegistryFolder, KubeletSetting and ComponentMounts are here and not in package plan, because rules need them
//     before there is a plan. writtenAnyway repeats what the plan writes for kubeadm; TestPlannedDocumentsCanBePasted
//     compares the two.
//   - words.txt has each answer to a word of another tool once, for gen and for its test.
//   - TestTablesOfRules compares the rules' own tables with those that are made from Kubernetes' sources, and sudo
//     rules are tested with recorded answers of visudo. No test compares kubeadm's own mounts and files, the keys of
//     older and newer Dockers, or a profile's lacks with a program.
//   - The same further address at several nodes is only a warning, and 10.0.2.15 not even that: VirtualBox, Vagrant
//     and QEMU give it to each machine, in a network of its own.
package spec
