package templates

// NodeNameDropIn is the path of the kubelet drop-in that pins the Node's name. The scripts write it on the machine,
// because the name of a pool's machine is unknown in advance. Machines created by earlier releases lack the drop-in.
//
// cloud-init's create_hostname_file would help neither Ignition nor a machine that a person renames. The name is
// pinned even while it equals the hostname, because that may change just as the kubelet starts.
const NodeNameDropIn = "/etc/systemd/system/kubelet.service.d/12-muster-name.conf"
