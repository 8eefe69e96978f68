# Boots each folder of /run/consumer/machines with cloud-init's four stages, and then asks `cloud-init status`. A folder has seed/,
# `renderer` and `keep`. It gets `complaints`, files/ with what cloud-init wrote for NetworkManager, and kept/ with the files in `keep`.
#
# cloud-init is imported once. Each machine is a fork with a disk and a network of its own, and each stage a fork of that.
import glob
import importlib
import json
import os
import shutil
import subprocess
import sys
import traceback

import yaml
from cloudinit import features
from cloudinit.cmd import main, status
from cloudinit.config import schema
from cloudinit.distros import debian

STAGES = [["init", "--local"], ["init"], ["modules", "--mode=config"], ["modules", "--mode=final"]]
# The modules for what user-data says. The script of runcmd is only written, because there is no systemd.
MODULES = {
    "cloud_init_modules": ["bootcmd", "write_files", "set_hostname", "update_hostname", "update_etc_hosts", "users_groups"],
    "cloud_config_modules": ["set_passwords", "runcmd"],
    "cloud_final_modules": ["write_files_deferred"],
}
# A system that has the renderer, and the files by which cloud-init knows that.
SYSTEMS = {
    "netplan": ("debian", []),
    "networkd": ("amazon", []),
    "eni": ("debian", ["/etc/network/interfaces", "/usr/sbin/ifup", "/usr/sbin/ifdown", "/usr/sbin/ifquery"]),
    "sysconfig": ("rocky", ["/usr/lib/NetworkManager/1/libnm-settings-plugin-ifcfg-rh.so"]),
    "network-manager": ("rocky", []),
}
HERE = "/run/machine"


def sh(script, *args):
    subprocess.run(["sh", "-euc", script, "sh", *args], check=True)


def forked(function, *args):
    """Runs a function in a process of its own, and returns its exit code."""
    pid = os.fork()
    if pid:
        return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    code = 1
    try:
        code = function(*args)
    except SystemExit as e:
        code = e.code
    except Exception:
        traceback.print_exc()
    finally:
        sys.stdout.flush()
        sys.stderr.flush()
        os._exit(code or 0)


def cloud_init(output, *args):
    """Runs cloud-init's command, and adds what it prints to a file."""
    out = os.open(output, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)
    os.dup2(out, 1)
    os.dup2(out, 2)
    sys.argv = ["cloud-init", *args]
    return main.main(sys.argv[:])


def enter(folder):
    """Gives this process a disk and a network of its own. The machine's folder is then HERE."""
    os.unshare(os.CLONE_NEWNS | os.CLONE_NEWNET | os.CLONE_NEWUTS)
    sh("""mount -t tmpfs tmpfs /mnt && cd /mnt && mkdir upper work disk
        mount -t overlay overlay -o lowerdir=/,upperdir=upper,workdir=work disk
        mount -t proc proc disk/proc
        mount -t sysfs -o ro sysfs disk/sys
        mount --mkdir --bind "$1" "disk$2"
        # These would wait for the host's disks, for a network, or for services that do not run.
        for program in sync sleep udevadm systemctl; do ln -sf true disk/usr/bin/$program; done
        ln -sf ../bin/true disk/usr/sbin/service""", folder, HERE)
    os.chroot("/mnt/disk")
    os.chdir("/")


def make_system(renderer):
    distro, marks = SYSTEMS[renderer]
    for mark in marks:
        os.makedirs(os.path.dirname(mark), exist_ok=True)
        os.close(os.open(mark, os.O_CREAT, 0o755))
    with open("/etc/os-release", "w") as f:
        f.write(f"ID={distro}\nVERSION_ID=9\n")
    if renderer != "netplan":
        # Without netplan, cloud-init holds network-config to a schema of its own.
        os.remove("/usr/sbin/netplan")
        schema.LIBNETPLAN_AVAILABLE = False
    with open("/etc/cloud/cloud.cfg.d/90-machine.cfg", "w") as f:
        json.dump({
            **MODULES,
            "datasource_list": ["NoCloud"],
            "system_info": {"distro": distro, "network": {"renderers": [renderer]}},
        }, f)
    shutil.copytree(HERE + "/seed", "/var/lib/cloud/seed/nocloud")


def plug_in():
    """Makes the NICs that network-config finds by their MAC, or one for a machine without it."""
    macs = ["52:54:00:00:00:01"]
    if os.path.exists(HERE + "/seed/network-config"):
        with open(HERE + "/seed/network-config") as f:
            network = yaml.safe_load(f)
        macs = [nic["match"]["macaddress"] for nic in network.get("ethernets", {}).values() if "match" in nic]
        macs += [nic["mac_address"] for nic in network.get("config", []) if "mac_address" in nic]  # version 1
    for i, mac in enumerate(macs):
        sh('ip link add "ens$1" address "$2" type veth peer name "veth$1"', str(90 + i), mac)


def complaints(renderer):
    for stage in STAGES:
        if forked(cloud_init, HERE + "/output", *stage) != 0:
            yield "cloud-init " + " ".join(stage) + " failed"
    code = forked(cloud_init, HERE + "/status", "status", "--format=json")
    with open(HERE + "/status") as f:
        answer = json.load(f)
    if code != 0 or answer["extended_status"] != "done":
        yield "cloud-init status says " + answer["extended_status"]
    yield from answer["errors"]
    for level, lines in answer["recoverable_errors"].items():
        yield from (f"{level}: {line}" for line in sorted(set(lines)))
    with open("/var/log/cloud-init.log") as f:
        log = f.read()
    if f"Selected renderer '{renderer}'" not in log:
        yield f"cloud-init did not write the network for {renderer}"
    if renderer == "netplan":
        netplan = subprocess.run(["netplan", "generate"], capture_output=True, text=True)
        if netplan.returncode or netplan.stderr:
            yield "netplan generate: " + netplan.stderr


def boot(folder):
    enter(folder)
    with open(HERE + "/renderer") as f:
        renderer = f.read()
    make_system(renderer)
    plug_in()
    with open(HERE + "/complaints", "w") as f:
        f.writelines(line + "\n" for line in list(complaints(renderer)))
    os.mkdir(HERE + "/files")
    for keyfile in glob.glob("/etc/NetworkManager/system-connections/*"):
        shutil.copy(keyfile, HERE + "/files")
    os.mkdir(HERE + "/kept")
    with open(HERE + "/keep") as f:
        for path in filter(os.path.exists, f.read().splitlines()):
            sh('cp --parents "$1" "$2"', path, HERE + "/kept")


for name in ["sources.DataSourceNoCloud", "distros.rocky", "distros.amazon",
             *("config.cc_" + module for modules in MODULES.values() for module in modules)]:
    importlib.import_module("cloudinit." + name)
schema.get_jsonschema_validator()
# cloud-init would run netplan too, and hide its warnings.
debian.Distro.renderer_configs["netplan"]["postcmds"] = False
# Distributions let their stable releases keep quiet about what was deprecated later.
features.DEPRECATION_INFO_BOUNDARY = "devel"
if __name__ == "__main__":  # datasource.py imports this file
    for machine in sorted(glob.glob("/run/consumer/machines/*")):
        if forked(boot, machine) != 0:
            sys.exit("cannot boot " + machine)
