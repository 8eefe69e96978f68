# A cluster on OpenStack, in a network of its own. Control planes get floating IP addresses. Set OS_CLOUD, or the other OS_ variables.
#
#   gen render && tofu init && tofu apply
#
# docs/boot/terraform.md explains the rest.

terraform {
  required_version = ">= 1.5"
  required_providers {
    openstack = { source = "terraform-provider-openstack/openstack", version = "~> 3.4" }
  }
}

variable "admin_networks" {
  description = "Networks that may reach SSH, the API server and the rendezvous, such as [\"203.0.113.7/32\"]"
  type        = set(string)
}

variable "external_network" {
  description = "The name of the network with the floating IP addresses"
  type        = string
}

variable "image" {
  description = "The name of an image that matches the spec's profile"
  type        = string
}

variable "flavor" {
  description = "The name of a flavor with at least 2 CPUs, 4 GiB of memory and a disk of 20 GB, for new machines"
  type        = string
}

variable "nameservers" {
  description = "DNS servers for the machines, if the cloud's DHCP names none"
  type        = list(string)
  default     = []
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

data "openstack_networking_network_v2" "external" {
  name = var.external_network
}

resource "openstack_networking_network_v2" "cluster" {
  name = local.cluster.name
}

# The spec's addresses are from 10.0.1.2 to 10.0.1.127. DHCP servers and pools get the others.
resource "openstack_networking_subnet_v2" "cluster" {
  network_id      = openstack_networking_network_v2.cluster.id
  cidr            = "10.0.1.0/24"
  dns_nameservers = var.nameservers

  allocation_pool {
    start = "10.0.1.128"
    end   = "10.0.1.254"
  }
}

resource "openstack_networking_router_v2" "cluster" {
  name                = local.cluster.name
  external_network_id = data.openstack_networking_network_v2.external.id
}

resource "openstack_networking_router_interface_v2" "cluster" {
  router_id = openstack_networking_router_v2.cluster.id
  subnet_id = openstack_networking_subnet_v2.cluster.id
}

# A new group lets everything out.
resource "openstack_networking_secgroup_v2" "cluster" {
  name = local.cluster.name
}

resource "openstack_networking_secgroup_rule_v2" "machines" {
  security_group_id = openstack_networking_secgroup_v2.cluster.id
  direction         = "ingress"
  ethertype         = "IPv4"
  remote_ip_prefix  = openstack_networking_subnet_v2.cluster.cidr
}

resource "openstack_networking_secgroup_rule_v2" "admin" {
  for_each          = { for pair in setproduct(var.admin_networks, concat([22], local.cluster.ports)) : join(" ", pair) => pair }
  security_group_id = openstack_networking_secgroup_v2.cluster.id
  direction         = "ingress"
  ethertype         = "IPv4"
  remote_ip_prefix  = each.value[0]
  protocol          = "tcp"
  port_range_min    = each.value[1]
  port_range_max    = each.value[1]
}

# To build a machine anew, give -replace both its port and its instance.
resource "openstack_networking_port_v2" "machine" {
  for_each           = local.machines
  name               = each.key
  network_id         = openstack_networking_network_v2.cluster.id
  security_group_ids = [openstack_networking_secgroup_v2.cluster.id]

  fixed_ip {
    subnet_id  = openstack_networking_router_interface_v2.cluster.subnet_id # so the router is there when the machine boots
    ip_address = each.value.address
  }

  dynamic "allowed_address_pairs" {
    for_each = each.value.role == "control-plane" ? compact([local.cluster.virtualIP]) : []
    content {
      ip_address = allowed_address_pairs.value
    }
  }

  # Another address would cut the machine off.
  lifecycle {
    ignore_changes = [fixed_ip]
  }
}

resource "openstack_networking_floatingip_v2" "control_plane" {
  for_each = { for name, m in local.nodes : name => m if m.role == "control-plane" }
  pool     = var.external_network
  port_id  = openstack_networking_port_v2.machine[each.key].id
}

resource "openstack_compute_instance_v2" "machine" {
  for_each    = local.machines
  name        = each.key
  image_name  = var.image
  flavor_name = var.flavor
  user_data   = sensitive(file("${local.out}/${each.value.bootConfig}"))

  network {
    port = openstack_networking_port_v2.machine[each.key].id
  }

  # New user-data would replace the machine, another image would rebuild it, and another flavor would restart it.
  # A machine that you have switched off stays off.
  lifecycle {
    ignore_changes = [user_data, image_name, flavor_name, power_state]
  }
}

# Refuses every plan that would delete or replace a control plane, for whatever reason. To allow that for one of them:
#
#   tofu state rm 'terraform_data.control_plane["NAME"]'
resource "terraform_data" "control_plane" {
  for_each         = { for name, m in local.nodes : name => m if m.role == "control-plane" }
  triggers_replace = [openstack_compute_instance_v2.machine[each.key].id, openstack_networking_subnet_v2.cluster.id]

  lifecycle {
    prevent_destroy = true
  }
}

check "sizes" {
  assert {
    condition     = alltrue([for m in openstack_compute_instance_v2.machine : m.flavor_name == var.flavor])
    error_message = "Only new machines get the flavor that you have set, because a change would switch off all machines at once. Resize or replace them one at a time: see docs/boot/terraform.md."
  }
}

output "via" {
  description = "For gen status -via and gen kubeconfig -via"
  value       = join(",", [for ip in openstack_networking_floatingip_v2.control_plane : ip.address])

  precondition {
    condition     = length(local.changed_files) == 0
    error_message = "Changed or missing since gen wrote ${local.out}: ${join(", ", local.changed_files)}; run gen render -out ${local.out} again."
  }
  precondition {
    condition     = alltrue([for m in local.manifest.machines : contains(var.image_profiles, m.profile)])
    error_message = "cluster.yaml has a profile that the image is not known to fit: choose that system's image, and list the profile in the variable image_profiles."
  }
  precondition {
    condition     = alltrue([for name, m in local.pools : var.pool_sizes[name] <= m.maxNodes])
    error_message = "A pool is larger than its maxNodes, so some machines could not join: raise maxNodes in cluster.yaml."
  }
}
