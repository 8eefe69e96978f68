package templates

// NodeNameDropIn is the path of the kubelet drop-in that pins the Node's name. The scripts write it on the machine,
// because the name of a pool's machine is unknown in advance. Machines created by earlier releases lack the drop-in.
const NodeNameDropIn = "/etc/systemd/system/kubelet.service.d/12-muster-name.conf"
