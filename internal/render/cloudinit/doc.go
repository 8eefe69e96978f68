// Package cloudinit owns the three documents of a machine that boots with cloud-init: user-data, meta-data and
// network-config. It makes them from the neutral configuration, and reads them back by the rules of cloud-init's own
// reader, from 19.4 under Python 2.7 (CentOS 7) to today's. It knows nothing of specs, profiles and boot media, and
// decides nothing that the configuration leaves open.
//
// The machine does this, in this order:
//
//  0. At every boot until the machine is done, programs install themselves. They are separate parts of user-data, because
//     YAML's reader would need seconds for them. See boothook. Large scripts next to them do the same: see extractLargeScripts.
//  1. At every boot until the machine is done, bootcmd repairs what a power cut left. If cloud-init did not write the
//     network's files, it restarts the machine. If runcmd did not finish, it makes cloud-init repeat the modules below.
//     cloud-init would not do that by itself: it marks a module as run before it runs the module, and syncs nothing.
//     Before that it saves, once, what the image has at the paths of the spec's files. See saveOriginalsScript.
//  2. write_files writes the files and the units. All belong to root, because there are no users yet.
//  3. The static hostname is set, then the users are made.
//  4. runcmd gives files to their owners, reloads systemd, sets the units' states, syncs the disk, and starts the first
//     unit. It enables that unit last, so a machine that has it enabled has everything before it.
//
// User-data has two forms: see form. In the compact one, a configuration of more than payload.Limit bytes is compressed as a
// whole: see pack.
//
// A machine without a static network has no network-config. cloud-init then asks DHCP on its first interface, which is safer
// than any name of an interface that we could write.
//
// user-data is written by our own code, as lists of strings, because the YAML library took longer for it than all
// else takes for a machine. The library writes the other two documents, and reads all three back.
//
// hostname and fqdn are both the node's name: with different ones Debian's cloud-init keeps only the first label, and
// CentOS 7's prefers the platform's domain. A password is written as hashed_passwd, because cloud-init sets only that
// again when a first boot is repaired.
package cloudinit
