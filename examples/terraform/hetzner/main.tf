# A cluster in the Hetzner Cloud. Machines talk over a private network, and have public addresses for the way out. Set HCLOUD_TOKEN.
#
#   gen render && tofu init && tofu apply
#
# docs/boot/terraform.md explains the rest.

terraform {
  required_version = ">= 1.5"
  required_providers {
    hcloud = { source = "hetznercloud/hcloud", version = "~> 1.68" }
  }
}

variable "admin_networks" {
  description = "Networks that may reach SSH, the API server and the rendezvous, such as [\"203.0.113.7/32\"]"
  type        = set(string)
}

variable "ssh_key" {
  description = "The name of an SSH key in the project. Without one, Hetzner sets a password for root"
  type        = string
}

variable "location" {
  description = "For new machines, in the network zone eu-central"
  type        = string
  default     = "nbg1"
}

variable "server_types" {
  description = "For new machines, by the architecture in the spec"
  type        = map(string)
  default     = { amd64 = "cx23", arm64 = "cax11" }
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

resource "hcloud_network" "cluster" {
  name     = local.cluster.name
  ip_range = "10.0.0.0/16"
}

# The spec's addresses are in this subnet.
resource "hcloud_network_subnet" "nodes" {
  network_id   = hcloud_network.cluster.id
  type         = "cloud"
  network_zone = "eu-central"
  ip_range     = "10.0.1.0/24"
}

# It filters the public addresses only, so machines need no rule to reach each other.
resource "hcloud_firewall" "cluster" {
  name = local.cluster.name

  dynamic "rule" {
    for_each = concat([22], local.cluster.ports)
    content {
      direction  = "in"
      protocol   = "tcp"
      port       = rule.value
      source_ips = var.admin_networks
    }
  }
}

resource "hcloud_server" "node" {
  for_each     = local.manifest.machines
  name         = each.key
  image        = "ubuntu-24.04"
  server_type  = var.server_types[each.value.architecture]
  location     = var.location
  ssh_keys     = [var.ssh_key]
  firewall_ids = [hcloud_firewall.cluster.id]
  user_data    = sensitive(file("${local.out}/${each.value.bootConfig}"))

  network {
    subnet_id = hcloud_network_subnet.nodes.id
    ip        = each.value.address
    alias_ips = []
  }

  # Another type would switch the server off, another address would cut it off, and each of the others would replace it.
  lifecycle {
    ignore_changes = [user_data, server_type, network, image, ssh_keys, location]
  }
}

# Refuses every plan that would delete or replace a control plane, for whatever reason. To allow that for one of them:
#
#   tofu state rm 'terraform_data.control_plane["NAME"]'
resource "terraform_data" "control_plane" {
  for_each         = { for name, m in local.manifest.machines : name => m if m.role == "control-plane" }
  triggers_replace = [hcloud_server.node[each.key].id, hcloud_network_subnet.nodes.id]

  lifecycle {
    prevent_destroy = true
  }
}

check "sizes" {
  assert {
    condition     = alltrue([for name, m in local.manifest.machines : hcloud_server.node[name].server_type == var.server_types[m.architecture]])
    error_message = "Only new machines get the server type that you have set, because a change would switch off all machines at once. Resize or replace them one at a time: see docs/boot/terraform.md."
  }
}

output "via" {
  description = "For gen status -via and gen kubeconfig -via"
  value       = join(",", [for name, m in local.manifest.machines : hcloud_server.node[name].ipv4_address if m.role == "control-plane"])

  precondition {
    condition     = length(local.changed_files) == 0
    error_message = "Changed or missing since gen wrote ${local.out}: ${join(", ", local.changed_files)}; run gen render -out ${local.out} again."
  }
  precondition {
    condition     = alltrue([for m in local.manifest.machines : contains(var.image_profiles, m.profile)])
    error_message = "cluster.yaml has a profile that the image is not known to fit: choose that system's image, and list the profile in the variable image_profiles."
  }
  precondition {
    condition     = alltrue([for m in local.manifest.machines : m.address != null])
    error_message = "This example gives each server the private IP address of its node, and creates no pools: list each under nodes, with an address."
  }
}
