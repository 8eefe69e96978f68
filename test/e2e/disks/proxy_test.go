//go:build e2e

package disks

import (
	"encoding/json"
	"path"
	"path/filepath"
	"testing"

	"muster/internal/operate/apply/change"
	"muster/internal/plan"
	"muster/test/support/tinyimage"
)

// proxySite makes a node with a pod that serves, a pod that calls, a VIP, and a client at each of two NICs.
// "look TITLE" prints kube-proxy's mode, and the ways by which a new connection reaches the Service.
const proxySite = `mkdir /image; mount /dev/disk/by-id/virtio-image /image
for folder in dev proc sys run lib/modules; do mkdir -p /image/$folder; mount --bind /$folder /image/$folder; done
cp -r /specs /image; PATH=$PATH:/sbin:/bin
printf 'icmp 1\ntcp 6\nudp 17\nipv6-icmp 58\nsctp 132\n' >/image/etc/protocols
bash /specs/ipvs/ipvs.modules; ip link set lo up; echo 1 >/proc/sys/net/ipv4/ip_forward
peer() {
  ip netns add $1; ip link add $1 up type veth peer name e netns $1; ip address add $2/24 dev $1
  printf '%s\n' 'link set e up' "address add $3/24 dev e" "route add default via $2" | ip -n $1 -b -
}
peer lan 192.168.31.131 192.168.31.9; peer nic2 10.20.0.11 10.20.0.9; peer web 10.244.0.1 10.244.0.2; peer app 10.244.1.1 10.244.1.2
ip address add 192.168.31.100/32 dev lan; ip route add default via 192.168.31.9; ip -n lan route add 192.168.31.240 via 192.168.31.131
mkdir /www; echo ok >/www/index.html; ip netns exec web busybox httpd -p 8080 -h /www
/image/oneservice &
table() { nft -f /specs/$1/firewall.nft; }
restart() {
  if [[ $proxy ]]; then kill $proxy; wait $proxy || :; fi
  : >/run/log
  chroot /image /kube-proxy --master http://127.0.0.1:8001 --hostname-override w1 -v4 --config /specs/$1/config &>/run/log &
  proxy=$!
  until grep -qi 'syncProxyRules complete.*IPv4' /run/log; do sleep 3; kill -0 $proxy || { tail /run/log; false; }; done
}
try() { if ip netns exec $2 timeout 15 busybox wget -qO /dev/null http://$3/ 2>/dev/null; then printf ' %s' $1; fi; }
look() {
  echo "$1: $(busybox wget -qO- http://127.0.0.1:10249/proxyMode; try ClusterIP app 10.96.0.20; try LoadBalancer lan 192.168.31.240
    try NodePort lan 192.168.31.131:30080; try VIP lan 192.168.31.100:30080; try NIC nic2 10.20.0.11:30080)."
}
count() {
  echo "$1: $(grep -c kube-ipvs0 /proc/net/dev) $(grep -c ^TCP /proc/net/ip_vs) $(chroot /image iptables-save | grep -c KUBE)" \
    "$(chroot /image nft list tables | grep -c kube-proxy)."
}
`

// The real kube-proxy goes from ipvs to nftables and back, with gen's configurations and firewall tables in the order
// of gen apply. The other order cuts off the LoadBalancer address. Containers cannot show that, if their host lacks ipvs.
func TestProxyModes(t *testing.T) {
	g := newGuest(t)
	g.bare = true
	g.giveProxy("ipvs", "mode: ipvs")
	g.giveProxy("nftables", "mode: nftables")
	g.giveProxy("advised", "mode: nftables, config: {nodePortAddresses: [0.0.0.0/0]}")
	prebuilt := must(filepath.Abs("../../../build/e2e/prebuilt"))
	tinyimage.Run(t, "cp", "-a", prebuilt+"/base/.", g.folder+"/tree")
	tinyimage.Run(t, "cp", prebuilt+"/bin/kube-proxy", g.folder+"/tree")
	tinyimage.Run(t, "env", "CGO_ENABLED=0", "go", "build", "-o", g.folder+"/tree/", "../programs/oneservice")
	g.shell("mkfs.ext4 -q -d tree image 512M")
	const own, all = ` ClusterIP LoadBalancer NodePort\.`, ` ClusterIP LoadBalancer NodePort VIP NIC\.`
	g.boot(drive("image", "virtio-blk-pci"), proxySite+`table ipvs; restart ipvs; look before
table nftables; look 'wrong order'; table ipvs
restart nftables; look restarted; count 'rules there'
table nftables; look there
restart advised; look advised
table ipvs; look prepared
restart ipvs; look back; count 'rules back'`,
		"before: ipvs"+all, "wrong order: ipvs ClusterIP NodePort", "restarted: nftables"+own, `rules there: 0 0 0 [12]\.`,
		"there: nftables"+own, "advised: nftables"+all, "prepared: nftables"+all, "back: ipvs"+all, `rules back: 1 [1-9] [1-9]\d* 0\.`)
}

// giveProxy puts what a spec plans for kube-proxy into /specs/NAME.
func (g *guest) giveProxy(name, proxy string) {
	r := g.render("  system: {firewall: ports}\n  kubernetes: {version: v1.34.3, proxy: {" + proxy + "}}\n")
	for _, f := range r.Machines[1].Config.Files {
		if base := path.Base(f.Path); base == "firewall.nft" || base == "ipvs.modules" {
			g.files["specs/"+name+"/"+base] = f.Contents
		}
	}
	for _, f := range r.Machines[0].Config.Files {
		if f.Path == plan.InitFile {
			configuration := change.FindYAMLDocument(f.Contents, "KubeProxyConfiguration")
			configuration["clusterCIDR"] = "10.244.0.0/16" // as kubeadm adds it
			g.files["specs/"+name+"/config"] = must(json.Marshal(configuration))
		}
	}
}
