// Package templates contains the shell scripts and systemd units that run on machines, at the first boot and for gen
// apply. The scripts are the same for all machines. Machine-specific settings are in /etc/muster/node.conf, which
// package plan writes. This package knows nothing about specs or profiles. Start reading at Steps and Script.
//
// Each step is a separate file in this package. A machine gets its steps in a single file, muster.sh, because thirty
// small files would not compress well. muster.sh keeps its comments and indentation if they fit into the boot config:
// see ScriptVariants.
//
// The script for gen image is assembled in the same way, from first-boot steps, the steps in scripts/image, and
// image.sh in place of main.sh.
//
// A machine has no JSON tool until its packages are installed. The shell functions tell (lib.sh), claim (worker.sh)
// and deployment (nginx.sh) therefore build JSON by concatenating strings, and their values must never need escaping.
// Node names are DNS-1123 labels, the machine-id is hexadecimal, image names contain no quote or backslash, and tell
// strips such characters from error messages. Any other value belongs in node.conf.
//
// Steps and the agent call "muster.sh reset" instead of "kubeadm reset", which empties directories that may contain
// the spec's files. kubeadm reset also locates etcd's data through a manifest that a power cut may have emptied. In
// that case it keeps the data up to 1.25, and in later versions deletes the default directory, even on a reused disk
// that holds a cluster's data. A machine therefore writes the marker etcd.ours if /var/lib/etcd was empty before
// kubeadm ran, and empties the directory only if the marker exists.
package templates
