# Bakes a qcow2 image for amd64 with QEMU: boots a cloud image, runs the script of gen image in it, and switches it off.
# docs/boot/images.md has the commands.

packer {
  required_plugins {
    qemu = {
      source  = "github.com/hashicorp/qemu"
      version = ">= 1.0.9"
    }
  }
}

variable "script" {
  description = "The script that gen image has written."
  type        = string
}

variable "image" {
  description = "The URL or file of the cloud image to begin with. It has to be of the script's profile."
  default     = "https://cloud.debian.org/images/cloud/trixie/latest/debian-13-generic-amd64.qcow2"
}

variable "checksum" {
  description = "Its digest, or file: and the URL of a list of digests."
  default     = "file:https://cloud.debian.org/images/cloud/trixie/latest/SHA512SUMS"
}

variable "key" {
  description = "An SSH key without a passphrase, next to its .pub. The script takes it out of the image."
  default     = "builder.key"
}

variable "environment" {
  description = "Variables for the script, such as logins. Pass them in PKR_VAR_environment, because everybody sees a command line."
  type        = map(string)
  default     = {}
  sensitive   = true
}

variable "accelerator" {
  description = "kvm, or tcg on a host without it."
  default     = "kvm"
}

source "qemu" "node" {
  iso_url          = var.image
  iso_checksum     = var.checksum
  disk_image       = true
  disk_size        = "10G"
  disk_discard     = "unmap"
  output_directory = "baked"
  vm_name          = "${trimsuffix(basename(var.script), ".sh")}.qcow2"

  accelerator = var.accelerator
  qemuargs    = [["-cpu", "max"]] # Enterprise Linux does not start on QEMU's default
  memory      = 2048
  headless    = true

  # Packer logs in as root, so that no user of its own stays in the image.
  cd_label = "cidata"
  cd_content = {
    "meta-data" = "instance-id: packer\n"
    "user-data" = "#cloud-config\n${yamlencode({ users = [], disable_root = false, ssh_authorized_keys = [trimspace(file(abspath("${var.key}.pub")))] })}"
  }
  ssh_username         = "root"
  ssh_private_key_file = var.key
  ssh_timeout          = "30m"
  shutdown_command     = "poweroff"
}

build {
  sources = ["source.qemu.node"]

  # cloud-init must have ended before the script removes its state. 2 means that it had warnings.
  provisioner "shell" {
    inline           = ["cloud-init status --wait >/dev/null"]
    valid_exit_codes = [0, 2]
  }

  # This comes last, because nobody can log in afterwards. /run is in memory, so the logins never reach the disk.
  provisioner "shell" {
    script           = var.script
    remote_folder    = "/run"
    env              = var.environment
    use_env_var_file = true
    execute_command  = ". {{ .EnvVarFile }} && bash {{ .Path }}"
  }
}
