# A cluster on libvirt, in a NAT network of its own, with a seed ISO for each machine.
#
#   gen render && tofu init && tofu apply
#
# docs/boot/terraform.md explains the rest.

terraform {
  required_version = ">= 1.5"
  required_providers {
    libvirt = { source = "dmacvicar/libvirt", version = "~> 0.9.7" }
  }
}

provider "libvirt" {
  uri = "qemu:///system"
}

variable "storage_pool" {
  description = "A storage pool that exists"
  type        = string
  default     = "default"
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

# It has no DHCP, so nothing takes the spec's addresses.
resource "libvirt_network" "cluster" {
  name      = local.cluster.name
  autostart = true
  forward   = { mode = "nat" }
  ips       = [{ address = "192.168.130.1", netmask = "255.255.255.0" }]
}

resource "libvirt_volume" "image" {
  name   = "${local.cluster.name}-image.qcow2"
  pool   = var.storage_pool
  target = { format = { type = "qcow2" } }
  create = { content = { url = "https://cloud-images.ubuntu.com/releases/noble/release/ubuntu-24.04-server-cloudimg-amd64.img" } }

  # All disks are based on this file, so it must never be replaced.
  lifecycle {
    ignore_changes = all
  }
}

# To build a machine anew, give -replace its disk, its seed and its domain.
resource "libvirt_volume" "disk" {
  for_each      = local.manifest.machines
  name          = "${local.cluster.name}-${each.key}.qcow2"
  pool          = var.storage_pool
  capacity      = 20 * 1024 * 1024 * 1024
  target        = { format = { type = "qcow2" } }
  backing_store = { path = libvirt_volume.image.path, format = { type = "qcow2" } }

  # Any change would replace the disk with an empty one.
  lifecycle {
    ignore_changes = all
  }
}

resource "libvirt_volume" "seed" {
  for_each = local.manifest.machines
  name     = "${local.cluster.name}-${each.key}.iso"
  pool     = var.storage_pool
  create   = { content = { url = abspath("${local.out}/${each.value.seedISO}") } }

  # The path differs in each checkout, and a domain does not start without its ISO.
  lifecycle {
    ignore_changes = all
  }
}

resource "libvirt_domain" "machine" {
  for_each    = local.manifest.machines
  name        = each.key
  type        = "kvm"
  vcpu        = 2
  memory      = 4096
  memory_unit = "MiB"
  cpu         = { mode = "host-passthrough" }
  os          = { type = "hvm", type_arch = "x86_64", type_machine = "q35" }
  features    = { acpi = true }
  autostart   = true
  running     = true

  # Disks are named by file, because AppArmor's rules do not follow a volume's name.
  devices = {
    disks = [
      {
        source = { file = { file = libvirt_volume.disk[each.key].path } }
        driver = { type = "qcow2" }
        target = { dev = "vda", bus = "virtio" }
      },
      {
        device = "cdrom"
        source = { file = { file = libvirt_volume.seed[each.key].path } }
        target = { dev = "sda", bus = "sata" }
      },
    ]
    interfaces = [{
      source = { network = { network = libvirt_network.cluster.name } }
      model  = { type = "virtio" }
      mac    = each.value.mac == null ? null : { address = each.value.mac }
    }]
    consoles = [{ target = { type = "serial" } }]
  }

  # The provider stops a domain for every change. So the settings above are for new machines: change others with virsh.
  lifecycle {
    ignore_changes = all
  }
}

# Refuses every plan that would delete or replace a control plane, for whatever reason. To allow that for one of them:
#
#   tofu state rm 'terraform_data.control_plane["NAME"]'
resource "terraform_data" "control_plane" {
  for_each         = { for name, m in local.manifest.machines : name => m if m.role == "control-plane" }
  triggers_replace = [libvirt_domain.machine[each.key].uuid, libvirt_volume.disk[each.key].id, libvirt_volume.image.id, libvirt_network.cluster.id]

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
