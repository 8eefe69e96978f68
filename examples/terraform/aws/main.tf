# A cluster on EC2, in a VPC of its own. Each pool is an Auto Scaling group. Credentials come from the usual AWS settings.
#
#   gen render && tofu init && tofu apply
#
# docs/boot/terraform.md explains the rest.

terraform {
  required_version = ">= 1.5"
  required_providers {
    aws = { source = "hashicorp/aws", version = "~> 6.46" }
  }
}

provider "aws" {
  region = var.region
}

variable "admin_networks" {
  description = "Networks that may reach SSH, the API server and the rendezvous, such as [\"203.0.113.7/32\"]"
  type        = set(string)
}

variable "region" {
  description = "The machines are in its zone a"
  type        = string
  default     = "eu-central-1"
}

variable "instance_types" {
  description = "For new machines, by the architecture in the spec"
  type        = map(string)
  default     = { amd64 = "t3.medium", arm64 = "t4g.medium" }
}

variable "pool_sizes" {
  description = "The smallest number of machines in each pool"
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
}

# The manifest lists the files of a repeated -spec, from the folder of the last one.
locals {
  spec_folder   = path.module
  spec_files    = try(local.manifest.origin.specFiles, [{ path = "cluster.yaml", sha256 = local.manifest.origin.specFileSHA256 }])
  changed_files = [for f in local.spec_files : f.path if f.sha256 != try(filesha256("${local.spec_folder}/${f.path}"), null)]
}

data "aws_ami" "ubuntu" {
  for_each    = toset([for m in local.manifest.machines : m.architecture])
  owners      = ["099720109477"] # Canonical
  most_recent = true

  filter {
    name   = "name"
    values = ["ubuntu/images/hvm-ssd-gp3/ubuntu-noble-24.04-${each.key}-server-*"]
  }
}

resource "aws_vpc" "cluster" {
  cidr_block = "10.0.0.0/16"
  tags       = { Name = local.cluster.name }
}

# The spec's addresses are from 10.0.1.4 to 10.0.1.254. Pools have their own subnet, so that they never take a node's address.
resource "aws_subnet" "cluster" {
  for_each                = { nodes = "10.0.1.0/24", pools = "10.0.16.0/20" }
  vpc_id                  = aws_vpc.cluster.id
  cidr_block              = each.value
  availability_zone       = "${var.region}a"
  map_public_ip_on_launch = true
}

resource "aws_internet_gateway" "cluster" {
  vpc_id = aws_vpc.cluster.id
}

resource "aws_route" "internet" {
  route_table_id         = aws_vpc.cluster.main_route_table_id
  destination_cidr_block = "0.0.0.0/0"
  gateway_id             = aws_internet_gateway.cluster.id
}

resource "aws_security_group" "cluster" {
  name   = local.cluster.name
  vpc_id = aws_vpc.cluster.id
}

resource "aws_vpc_security_group_ingress_rule" "machines" {
  security_group_id            = aws_security_group.cluster.id
  referenced_security_group_id = aws_security_group.cluster.id
  ip_protocol                  = "-1"
}

resource "aws_vpc_security_group_ingress_rule" "admin" {
  for_each          = { for pair in setproduct(var.admin_networks, concat([22], local.cluster.ports)) : join(" ", pair) => pair }
  security_group_id = aws_security_group.cluster.id
  cidr_ipv4         = each.value[0]
  ip_protocol       = "tcp"
  from_port         = each.value[1]
  to_port           = each.value[1]
}

resource "aws_vpc_security_group_egress_rule" "internet" {
  security_group_id = aws_security_group.cluster.id
  cidr_ipv4         = "0.0.0.0/0"
  ip_protocol       = "-1"
}

resource "aws_instance" "node" {
  for_each               = local.nodes
  ami                    = data.aws_ami.ubuntu[each.value.architecture].id
  instance_type          = var.instance_types[each.value.architecture]
  subnet_id              = aws_subnet.cluster["nodes"].id
  private_ip             = each.value.address
  vpc_security_group_ids = [aws_security_group.cluster.id]
  user_data_base64       = sensitive(filebase64("${local.out}/${each.value.bootConfig}")) # it may be gzip, which file() refuses
  tags                   = { Name = each.key }

  root_block_device {
    volume_size = 20
    volume_type = "gp3"
    encrypted   = true
  }

  # One hop keeps pods from reading the user-data.
  metadata_options {
    http_tokens                 = "required"
    http_put_response_hop_limit = 1
  }

  # New user-data or another type would stop and start the machine. Another image or address would replace it.
  lifecycle {
    ignore_changes = [user_data_base64, instance_type, ami, private_ip]
  }
}

# The template follows the spec. Only machines that start later get its new version.
resource "aws_launch_template" "pool" {
  for_each               = local.pools
  name                   = "${local.cluster.name}-${each.key}"
  image_id               = data.aws_ami.ubuntu[each.value.architecture].id
  instance_type          = var.instance_types[each.value.architecture]
  vpc_security_group_ids = [aws_security_group.cluster.id]
  user_data              = sensitive(filebase64("${local.out}/${each.value.bootConfig}"))

  block_device_mappings {
    device_name = data.aws_ami.ubuntu[each.value.architecture].root_device_name
    ebs {
      volume_size = 20
      volume_type = "gp3"
      encrypted   = true
    }
  }

  metadata_options {
    http_tokens                 = "required"
    http_put_response_hop_limit = 1
  }
}

# desired_capacity is left to AWS. With it, each apply would end the machines that an autoscaler or the console has added.
# max_size leaves a tenth of maxNodes for the successors of broken machines, which count until their Nodes are deleted.
resource "aws_autoscaling_group" "pool" {
  for_each            = local.pools
  name                = "${local.cluster.name}-${each.key}"
  min_size            = var.pool_sizes[each.key]
  max_size            = max(var.pool_sizes[each.key], floor(each.value.maxNodes * 0.9))
  vpc_zone_identifier = [aws_subnet.cluster["pools"].id]

  launch_template {
    id      = aws_launch_template.pool[each.key].id
    version = "$Latest"
  }
}

# Refuses every plan that would delete or replace a control plane, for whatever reason. To allow that for one of them:
#
#   tofu state rm 'terraform_data.control_plane["NAME"]'
resource "terraform_data" "control_plane" {
  for_each         = { for name, m in local.nodes : name => m if m.role == "control-plane" }
  triggers_replace = [aws_instance.node[each.key].id, aws_security_group.cluster.id, aws_subnet.cluster["pools"].id]

  lifecycle {
    prevent_destroy = true
  }
}

check "sizes" {
  assert {
    condition     = alltrue([for name, m in local.nodes : aws_instance.node[name].instance_type == var.instance_types[m.architecture]])
    error_message = "Only new machines get the instance type that you have set, because a change would switch off all machines at once. Resize or replace them one at a time: see docs/boot/terraform.md."
  }
}

output "via" {
  description = "For gen status -via and gen kubeconfig -via"
  value       = join(",", [for name, m in local.nodes : aws_instance.node[name].public_ip if m.role == "control-plane"])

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
