# shellcheck shell=bash
step "loading the firewall's table" "see journalctl -u muster-firewall.service: it needs the program nft, of the package nftables"

done_already() { service_current muster-firewall.service /etc/muster/firewall.nft; }

run_step() { service_renew muster-firewall.service /etc/muster/firewall.nft; }
