package templates

// NodeNameDropIn makes the kubelet keep its node's name. The scripts write it, because only the machine knows the name of a
// pool's node. Machines of earlier releases lack it.
const NodeNameDropIn = "/etc/systemd/system/kubelet.service.d/12-muster-name.conf"
