// Package cloudinit encodes a node.Config as cloud-init's three files: user-data, meta-data and network-config. It
// also reads them back by the rules of cloud-init's parser, from version 19.4 on Python 2.7 (CentOS 7) to the latest.
// It knows nothing about specs, profiles or seed ISOs, and makes no decision that the node.Config leaves open. Start
// reading at Encode and Read.
//
// A machine processes user-data in this order:
//
//   - Boothooks install binaries and large scripts, at every boot until the first boot is complete. They are separate
//     MIME parts, because the YAML parser would need seconds for them. See boothook and extractLargeScripts.
//   - bootcmd recovers from a power cut, at every boot until the first boot is complete. It reboots the machine if
//     cloud-init did not write the network files, and makes cloud-init repeat the modules below if runcmd did not
//     finish. cloud-init would not retry, because it marks a module as done before running it, and never syncs. Before
//     that, bootcmd saves the image's copies of the spec's files, once. See saveOriginalsScript.
//   - write_files writes the files and units. All are owned by root, because the users do not exist yet.
//   - cloud-init sets the static hostname, and then creates the users.
//   - runcmd sets file owners, reloads systemd, sets the units' states, syncs the disk, and starts the first unit. It
//     enables that unit last, so an enabled unit proves that all earlier steps have finished.
//
// User-data is written in a plain or a compact style: see textStyle. In the compact style, a cloud-config of more than
// payload.Limit bytes is compressed as a whole: see pack.
//
// A machine without static network settings gets no network-config. cloud-init then uses DHCP on the first NIC, which
// is safer than guessing the NIC's name.
//
// This package writes user-data itself, as lists of strings, because the YAML library is slower than all other work
// for a machine combined. The library writes the other two files, and parses all three.
//
// hostname and fqdn are both set to the node's name. If they differ, Debian's cloud-init keeps only the first label,
// and CentOS 7's prefers the platform's domain. A password is written as hashed_passwd, because that is the only form
// that cloud-init sets again when an interrupted first boot is resumed.
package cloudinit
