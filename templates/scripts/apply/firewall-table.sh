# shellcheck shell=bash
step "changing the firewall's table" "see journalctl -u muster-firewall.service"

# remove_table: systemd cannot run the ExecStop of a unit whose file is gone, or disable it.
remove_table() {
  if systemctl is-active --quiet muster-firewall.service; then systemctl stop muster-firewall.service; fi
  systemctl reset-failed muster-firewall.service 2>/dev/null || :
  rm -f /etc/systemd/system/multi-user.target.wants/muster-firewall.service
  if nft list table inet muster &>/dev/null; then nft delete table inet muster; fi
}

# load_or_remove_table: makes the kernel match the file, which is the new one, or after an undo the old one.
load_or_remove_table() {
  if [[ -e /etc/muster/firewall.nft ]]; then load_table; else remove_table; fi
}

run_step() { load_or_remove_table; }

# undo_step: a machine that had lost its table goes back to that state, because the table may be what has cut it off.
undo_step() {
  load_or_remove_table
  if [[ $table_was_lost && -e /etc/muster/firewall.nft ]]; then nft delete table inet muster; fi
}
