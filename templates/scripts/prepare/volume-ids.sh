# shellcheck shell=bash
step "naming the chosen disks by their UUIDs" "restart the machine"

# A disk that somebody adds later may have a partition of the same name. So /etc/fstab gets the UUIDs that the step
# volumes has found. These lines run in the runner's own shell, from which the step mounts gets MOUNTS.
for volume in "${MOUNTS_SELECTED[@]%% *}"; do
  MOUNTS=("${MOUNTS[@]/#PARTLABEL=$volume /UUID=$(<"$STATE/$volume") }")
done

done_already() { :; }
run_step() { :; }
