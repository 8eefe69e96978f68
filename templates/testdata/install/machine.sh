# shellcheck shell=bash
# shellcheck disable=SC2034,SC2162,SC2317 # install.sh uses these
# A clean Debian 12 in the current directory, and the settings of its install.sh. Functions stand in for the programs that
# would ask the real machine, and the tests change their answers through the variables in lower case.

NODE_NAME=w1 ADDRESSES=(192.0.2.21) NODE_ARCHITECTURE=amd64 OS_RELEASES=(debian-12) FIREWALL_MANAGER=nftables START=muster.target
USER_NAMES=(admin) USER_PASSWORDS=("")
root=$PWD user_id=0 connection="198.51.100.7 50000 192.0.2.21 22" hash="\$6\$only-for-tests" active="" queued="" link=BROADCAST staged=""
sshd_port=22 filter_rules=""

# file PATH [TEXT]
file() { mkdir -p "${1%/*}" && echo "${2:-text}" >"$1"; }

# listens PORT PROGRAM
listens() { echo "tcp LISTEN 0 9 0.0.0.0:$1 0.0.0.0:* users:((\"$2\",pid=9,fd=3))" >>"$root/sockets"; }

delivered() {
  file "$INSTALL/identity" "w1 shop "
  file "$INSTALL/hostname" web1
  file etc/muster/node.conf
}

unanswered() { read() { [[ $2 != -p ]] && builtin read "$@"; }; }

mkdir -p run/systemd/system var/lib proc
file etc/os-release $'ID=debian\nVERSION_ID=12'
file etc/hosts "127.0.0.1 localhost"
echo Netid State >sockets
listens 22 sshd

deliver() { : >"$root/was-delivered"; }
inherited() { echo "$connection"; }
with_new_login_files() { staged=yes "$@"; }

curl() { false; }
getent() { echo "$2:$hash:"; }
ipv6_routes() { :; }
runuser() { :; }
sshd() { echo "listenaddress 0.0.0.0:$sshd_port"; }
sync() { :; }
ufw() { echo "Status: inactive"; }
uname() { if [[ $1 == -m ]]; then echo x86_64; else echo web1; fi; }
useradd() { false; }
visudo() { :; }

iptables-nft-save() { if [[ $filter_rules ]]; then printf '*filter\n%s\nCOMMIT\n' "$filter_rules"; fi; }
iptables-legacy-save() { false; }
iptables-save() { false; }
ip6tables-nft-save() { false; }
nft() { :; }
ip6tables-legacy-save() { false; }
ip6tables-save() { false; }

ip() {
  case $* in
  "-6 route"*) ipv6_routes ;;
  "-o link"*) echo "2: eth0: <$link>" ;;
  *" to 192.0.2.21" | *" scope global") echo "2: eth0 inet 192.0.2.21/24" ;;
  esac
}

# ss: prints the protocol only if it is asked for UDP too.
ss() {
  case $1 in
  -ltunp) cat "$root/sockets" ;;
  -ltnp*) cut -d' ' -f2- "$root/sockets" ;;
  esac
}

systemctl() {
  case $1 in
  list-jobs) echo "$queued" ;;
  is-active) [[ ${*: -1} == "$active" ]] ;;
  *) false ;;
  esac
}
