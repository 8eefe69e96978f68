# shellcheck shell=bash
# For the steps docker-layers and images.

# keep_layers: copies Docker's records of images, whose layers must be on the disk already. If the spec lets containerd
# keep Docker's images, there are no records.
keep_layers() {
  local records
  records=$(docker info -f '{{.DockerRootDir}}/image/{{.Driver}}')
  if [[ ! -d $records ]]; then return; fi
  tar -cPf "$STATE/layers.new" "$records"
  rename_synced "$STATE/layers.new" "$STATE/layers"
}
