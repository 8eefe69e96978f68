# A cluster on Proxmox VE 8.4 or later, with a seed ISO for each machine. It needs no SSH. Set PROXMOX_VE_ENDPOINT and PROXMOX_VE_API_TOKEN.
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
  description = "A storage with the content types iso and import"
  type        = string
  default     = "local"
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

# To build a machine anew, give -replace both its seed and its VM.
resource "proxmox_virtual_environment_file" "seed" {
  for_each     = local.manifest.machines
  node_name    = var.host
  datastore_id = var.file_storage
  content_type = "iso"
  overwrite    = false # the file may be another cluster's

  source_file {
    path      = "${local.out}/${each.value.seedISO}"
    checksum  = filesha256("${local.out}/${each.value.seedISO}")
    file_name = "${local.cluster.name}-${each.key}.iso"
  }

  # A VM does not start without its ISO, so the file stays as long as the VM.
  lifecycle {
    ignore_changes = all
  }
}

resource "proxmox_virtual_environment_vm" "machine" {
  for_each        = local.manifest.machines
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

  cdrom {
    interface = "ide2"
    file_id   = proxmox_virtual_environment_file.seed[each.key].id
  }

  # You may eject the ISO after the first boot, and change the image for later machines.
  # Another host would replace the VM, another storage would stop it, and another bridge or MAC address would cut it off.
  # A VM that you have switched off stays off.
  lifecycle {
    ignore_changes = [cdrom, disk[0].import_from, node_name, disk[0].datastore_id, network_device, started]
  }
}

# Refuses every plan that would delete or replace a control plane, for whatever reason. To allow that for one of them:
#
#   tofu state rm 'terraform_data.control_plane["NAME"]'
resource "terraform_data" "control_plane" {
  for_each         = { for name, m in local.manifest.machines : name => m if m.role == "control-plane" }
  triggers_replace = [proxmox_virtual_environment_vm.machine[each.key].id]

  lifecycle {
    prevent_destroy = true
  }
}

output "addresses" {
  description = "The nodes' IP addresses"
  value       = { for name, m in local.manifest.machines : name => m.address }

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
    condition     = alltrue([for m in local.manifest.machines : m.seedISO != null])
    error_message = "Pools and Ignition profiles have no seed ISO: list each machine under nodes, with a cloud-init profile."
  }
}
