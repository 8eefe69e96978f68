# A cluster on Proxmox VE 8.4 or later, with Proxmox's own cloud-init drive. Set PROXMOX_VE_ENDPOINT and PROXMOX_VE_API_TOKEN.
#
#   gen render && tofu init && tofu apply
#
# docs/boot/terraform.md explains the rest.

terraform {
  required_version = ">= 1.5"
  required_providers {
    proxmox = { source = "bpg/proxmox", version = "~> 0.111.1" }
  }
}

# Proxmox's API takes no snippets, so the provider uploads them with a key of your SSH agent.
provider "proxmox" {
  ssh {
    agent    = true
    username = "root"
  }
}

variable "host" {
  description = "The Proxmox node"
  type        = string
  default     = "pve"
}

variable "disk_storage" {
  description = "The storage for the machines' disks"
  type        = string
  default     = "local-lvm"
}

variable "bridge" {
  description = "The bridge of the spec's network"
  type        = string
  default     = "vmbr0"
}

variable "file_storage" {
  description = "A storage with the content types snippets and import"
  type        = string
  default     = "local"
}

variable "pool_sizes" {
  description = "The number of machines in each pool"
  type        = map(number)
  default     = { burst = 1 }
}

variable "image_profiles" {
  description = "The profiles that fit the image, as cluster.yaml names them"
  type        = set(string)
  default     = ["ubuntu2404-containerd"]
}

locals {
  out      = "${path.module}/out"
  manifest = jsondecode(file("${local.out}/manifest.json"))
  cluster  = local.manifest.cluster
  nodes    = { for name, m in local.manifest.machines : name => m if m.kind == "node" }
  pools    = { for name, m in local.manifest.machines : name => m if m.kind == "pool" }

  # A pool's machines are called POOL-1, POOL-2 and so on.
  machines = merge(concat([for name, m in local.pools : { for i in range(var.pool_sizes[name]) : "${name}-${i + 1}" => m }], [local.nodes])...)
}

# The manifest lists the files of a repeated -spec, from the folder of the last one.
locals {
  spec_folder   = path.module
  spec_files    = try(local.manifest.origin.specFiles, [{ path = "cluster.yaml", sha256 = local.manifest.origin.specFileSHA256 }])
  changed_files = [for f in local.spec_files : f.path if f.sha256 != try(filesha256("${local.spec_folder}/${f.path}"), null)]
}

resource "proxmox_download_file" "image" {
  node_name    = var.host
  datastore_id = var.file_storage
  content_type = "import"
  url          = "https://cloud-images.ubuntu.com/releases/noble/release/ubuntu-24.04-server-cloudimg-amd64.img"
  file_name    = "${local.cluster.name}-image.qcow2"
  overwrite    = false
}

# Not the vendor snippet: Proxmox's own user-data would win over it. To build a machine anew, give -replace its snippets and its VM.
resource "proxmox_virtual_environment_file" "user_data" {
  for_each     = local.machines
  node_name    = var.host
  datastore_id = var.file_storage
  content_type = "snippets"
  overwrite    = false # the file may be another cluster's

  source_file {
    path      = "${local.out}/${each.value.bootConfig}"
    checksum  = filesha256("${local.out}/${each.value.bootConfig}")
    file_name = "${local.cluster.name}-${each.key}-user-data"
  }

  # A VM does not start without its snippets, so they stay as long as the VM.
  lifecycle {
    ignore_changes = all
  }
}

# Proxmox's own meta-data has no host name, which a pool's machines need.
resource "proxmox_virtual_environment_file" "meta_data" {
  for_each     = local.machines
  node_name    = var.host
  datastore_id = var.file_storage
  content_type = "snippets"
  overwrite    = false # the file may be another cluster's

  source_raw {
    data      = yamlencode({ instance-id = "${local.cluster.name}-${each.key}", local-hostname = each.key })
    file_name = "${local.cluster.name}-${each.key}-meta-data"
  }

  lifecycle {
    ignore_changes = all
  }
}

resource "proxmox_virtual_environment_file" "network_config" {
  for_each     = { for name, m in local.machines : name => m if m.networkConfig != null }
  node_name    = var.host
  datastore_id = var.file_storage
  content_type = "snippets"
  overwrite    = false # the file may be another cluster's

  source_raw {
    data      = file("${local.out}/${each.value.networkConfig}")
    file_name = "${local.cluster.name}-${each.key}-network-config"
  }

  lifecycle {
    ignore_changes = all
  }
}

resource "proxmox_virtual_environment_vm" "machine" {
  for_each        = local.machines
  name            = each.key
  node_name       = var.host
  boot_order      = ["scsi0"]
  stop_on_destroy = true

  # Without this line, more memory or cores would cut the power of all machines at once. They wait for your restart.
  reboot_after_update = false

  cpu {
    cores = 2
    type  = "host" # the default is too old for Enterprise Linux and Calico
  }

  memory {
    dedicated = 4096
  }

  disk {
    interface    = "scsi0"
    datastore_id = var.disk_storage
    import_from  = proxmox_download_file.image.id
    size         = 20
  }

  network_device {
    bridge      = var.bridge
    mac_address = each.value.mac == null ? null : upper(each.value.mac)
  }

  serial_device {}

  initialization {
    datastore_id         = var.disk_storage
    user_data_file_id    = proxmox_virtual_environment_file.user_data[each.key].id
    meta_data_file_id    = proxmox_virtual_environment_file.meta_data[each.key].id
    network_data_file_id = each.value.networkConfig == null ? null : proxmox_virtual_environment_file.network_config[each.key].id

    dynamic "ip_config" {
      for_each = each.value.networkConfig == null ? ["dhcp"] : []
      content {
        ipv4 {
          address = "dhcp"
        }
      }
    }
  }

  # A new snippet would replace the VM. You may change the image for later machines.
  # Another host would replace the VM, another storage would stop it, and another bridge or MAC address would cut it off.
  # A VM that you have switched off stays off.
  lifecycle {
    ignore_changes = [initialization, disk[0].import_from, node_name, disk[0].datastore_id, network_device, started]
  }
}

# Refuses every plan that would delete or replace a control plane, for whatever reason. To allow that for one of them:
#
#   tofu state rm 'terraform_data.control_plane["NAME"]'
resource "terraform_data" "control_plane" {
  for_each         = { for name, m in local.nodes : name => m if m.role == "control-plane" }
  triggers_replace = [proxmox_virtual_environment_vm.machine[each.key].id]

  lifecycle {
    prevent_destroy = true
  }
}

output "addresses" {
  description = "The nodes' IP addresses"
  value       = { for name, m in local.nodes : name => m.address }

  precondition {
    condition     = length(local.changed_files) == 0
    error_message = "Changed or missing since gen wrote ${local.out}: ${join(", ", local.changed_files)}; run gen render -out ${local.out} again."
  }
  precondition {
    condition     = alltrue([for m in local.manifest.machines : contains(var.image_profiles, m.profile)])
    error_message = "cluster.yaml has a profile that the image is not known to fit: choose that system's image, and list the profile in the variable image_profiles."
  }
  precondition {
    condition     = alltrue([for m in local.manifest.machines : m.architecture == "amd64"])
    error_message = "The image and the machines of this example are amd64: take architecture out of cluster.yaml."
  }
  precondition {
    condition     = alltrue([for name, m in local.pools : var.pool_sizes[name] <= m.maxNodes])
    error_message = "A pool is larger than its maxNodes, so some machines could not join: raise maxNodes in cluster.yaml."
  }
  precondition {
    condition     = alltrue([for m in local.manifest.machines : m.format == "cloud-init"])
    error_message = "This example is for cloud-init: choose such a profile in cluster.yaml."
  }
}
