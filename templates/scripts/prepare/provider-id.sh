# shellcheck shell=bash
step "asking the cloud for this machine's ID" "see the output above: /etc/systemd/system must be writable"

# A cloud's controller and its volume driver find the server of a node by the kubelet's providerID. The drop-in follows
# 10-kubeadm.conf, whose command has KUBELET_CONFIG_ARGS before the spec's flags. So a provider-id among those applies.
DROP_IN=/etc/systemd/system/kubelet.service.d/11-muster-provider-id.conf

# metadata PATH [FLAG...]: asks the cloud's metadata service.
metadata() { curl -fsS --noproxy '*' --connect-timeout 3 -m 10 "${@:2}" "http://169.254.169.254/$1"; }

# id_on_ec2: the token of IMDSv2 is on no command line.
id_on_ec2() {
  local token header zone id
  token=$(metadata latest/api/token -X PUT -H 'X-aws-ec2-metadata-token-ttl-seconds: 60') || return
  header="header = \"X-aws-ec2-metadata-token: $token\""
  zone=$(echo "$header" | metadata latest/meta-data/placement/availability-zone -K -) || return
  id=$(echo "$header" | metadata latest/meta-data/instance-id -K -) || return
  echo "aws:///$zone/$id"
}

# id_on_openstack: cloud-init also knows the ID in a cloud that has a config drive and no metadata service. In
# meta_data.json the user's own keys, below meta, may have a uuid too.
id_on_openstack() {
  local id uuid='[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}'
  id=$(grep -Esx "$uuid" /var/lib/cloud/data/instance-id) ||
    id=$(metadata openstack/2012-08-10/meta_data.json | sed -E 's/"meta": *\{([^"}]|"([^"\\]|\\.)*")*\}//' |
      grep -Eo "\"uuid\": *\"$uuid" | grep -Eo "$uuid") || return
  echo "openstack:///$id"
}

id_on_gce() {
  local part answer id=gce:/
  for part in project/project-id instance/zone instance/name; do
    answer=$(metadata "computeMetadata/v1/$part" -H 'Metadata-Flavor: Google') || return
    id+=/${answer##*/}
  done
  echo "$id"
}

id_on_hetzner() { printf hcloud:// && metadata hetzner/v1/metadata/instance-id; }
id_on_digitalocean() { printf digitalocean:// && metadata metadata/v1/id; }

# find_id: sets $id. A node keeps its providerID for ever, so a page of some other server must not become one.
find_id() { id=$("id_on_$CLOUD") && [[ $id =~ ^[a-z]+://?(/[A-Za-z0-9._:-]+)+$ ]]; }

# off_cloud: checks whether the boot config came from a seed ISO or from QEMU, as with gen up. A metadata service would
# then be that of the host.
off_cloud() { grep -qs NoCloud /var/lib/cloud/instance/datasource || grep -Eq '(oem|platform)\.id=qemu' /proc/cmdline; }

done_already() { recorded provider-id || [[ -e $RUN/no-provider-id ]]; }

run_step() {
  local id
  if off_cloud || ! WAIT=$((WAIT / 5)) wait_for find_id; then
    say "$LABEL: $CLOUD has given this machine no ID; going on, so its cloud controller has to find it by the name $NODE_NAME"
    : >"$RUN/no-provider-id"
    return
  fi
  printf '[Service]\nEnvironment="KUBELET_CONFIG_ARGS=--config=/var/lib/kubelet/config.yaml --provider-id=%s"\n' "$id" |
    atomic_write "$DROP_IN"
  systemctl daemon-reload
  commit provider-id
}
