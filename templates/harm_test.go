package templates

import (
	"strings"
	"testing"
)

// guarded is a step that deletes, formats or restarts. Its stand-ins call harm in place of that.
type guarded struct {
	name, libraries, setUp, run string
	// spared are the states in which it must not. Without any of them it must, so the test can fail.
	spared []string
}

func (g guarded) check(t *testing.T) {
	const prelude = `RUN=. log=./log
harm() { echo HARM >&3; }
say() { :; }
sleep() { exit; }
systemctl() { if [[ $* == *reboot ]]; then harm; fi; }
exec 3>&1`
	for _, state := range append(g.spared, "") {
		commands := strings.Join([]string{prelude, g.setUp, state, g.run}, "\n")
		out, _ := inFolder(t, t.TempDir(), commands, strings.Fields("lib.sh runner.sh "+g.libraries)...) // a guard may fail the step
		if strings.Contains(out, "HARM\n") != (state == "") || strings.Contains(out, "command not found") {
			t.Errorf("%s, after %q: %s", g.name, state, out)
		}
	}
}

// relocated returns a script as inFolder runs its libraries.
func relocated(t *testing.T, name string) string {
	text, err := FS.ReadFile("scripts/" + name)
	must(t, err)
	return intoFolder.Replace(string(text))
}

var intoFolder = strings.NewReplacer("/var/lib/", "./", "/etc/", "./etc/", "/run/", "./run/", "/proc/[", "./proc/[")

func TestGuardsOfTheFirstBoot(t *testing.T) {
	for _, g := range []guarded{
		{
			name: "the steps run", run: relocated(t, "main.sh"),
			setUp:  `load_conf() { :; }; flock() { :; }; run_steps() { harm; exit; }; set +e -- prepare`,
			spared: []string{"commit done", "commit bootstrap.done", "commit bootstrap.done; set -- bootstrap"},
		},
		{
			name: "kubeadm is undone", run: "kubeadm_once join",
			setUp:  `undo_kubeadm() { harm; }; keep_files() { :; }; kubeadm() { :; }; commit join.started`,
			spared: []string{"commit join.done", "rm muster/join.started"},
		},
		{
			name: "the copy of the user's files is replaced", run: "keep_files",
			setUp:  `ROLE=worker; tar() { harm; }; find() { :; }`,
			spared: []string{"commit kept"},
		},
		{
			name: "a worker is reset", libraries: "bootstrap/worker.sh", run: "run_step",
			setUp: `mkdir etc; : >etc/machine-id; commit join.started
joined() { false; }; ask_until() { :; }; forget() { :; }; drop_removed_access() { :; }; undo_kubeadm() { harm; exit; }`,
			spared: []string{"joined() { true; }"},
		},
		{
			name: "a worker deletes its credential", libraries: "bootstrap/worker.sh", run: "run_step",
			setUp:  `mkdir etc; : >etc/machine-id; commit join.done; ask() { :; }; drop_removed_access() { :; }; forget() { harm; }`,
			spared: []string{"ask() { code=403; false; }", "ask() { code=503; false; }; waiting() { :; }"},
		},
		{
			name: "containers and layers are removed", libraries: "prepare/runtime-containerd.sh", run: "run_step",
			setUp:  `RUNTIME_SERVICE=c; commit c.config; start_runtime() { :; }; unpack_again() { harm; }`,
			spared: []string{"rm muster/c.config", ": >unpacked"},
		},
		{
			name: "a file of an image is removed", libraries: "prepare/runtime-containerd.sh", run: "unpack_again",
			setUp:  `ctr() { case "$5 $6" in "content ls") echo a ;; "content get") [[ -e whole ]] ;; "content rm") harm ;; esac; }`,
			spared: []string{": >whole"},
		},
		{
			name: "a restart for kernel arguments", libraries: "prepare/kernel-arguments.sh", run: "run_step",
			setUp:  `set_arguments() { :; }; in_container() { false; }; KERNEL_ARGUMENTS=(never.given)`,
			spared: []string{"commit arguments"},
		},
		{
			name: "a restart for a newer kernel", libraries: "newest-kernel.sh prepare/kernel-modules.sh", run: "run_step",
			setUp:  `MARK=mark; note_packages() { :; }; accept_yum_keys() { :; }; no_excludes() { :; }; run_yum() { :; }; yum() { false; }`,
			spared: []string{"commit kernel.restarted", "yum() { true; }", "BAKES=true", "commit bootstrap.done"},
		},
		{
			name: "a kernel is removed", libraries: "packages.sh yum.sh", run: "remove_old_kernels",
			setUp: `KERNEL_MODULES=extra; echo 'nothing provides extra' >log; : >extra-new; uname() { echo new; }
rpm() { if [[ $1 == -qa ]]; then printf '%s\n' old new; else [[ -e $2 ]]; fi; }
yum() { if [[ $2 == list ]]; then [[ -e offered ]]; else harm; fi; }`,
			spared: []string{": >log", "rm extra-new", ": >extra-old", ": >offered"},
		},
		{
			name: "a configuration file of rpm is removed", libraries: "packages.sh yum.sh", run: "repair; [[ -e file ]] || harm",
			setUp: `MARK=mark; touch mark file; timeout() { :; }; run_yum() { :; }; known_packages() { echo 1 a 0 1 1 noarch; }
yum() { :; }; no_excludes() { :; }; PLANNED=planned; printf '%s\n' a 1-1 >planned
touch -d @1000 file
rpm() { if [[ $1 == -V ]]; then echo "S.5......  c file"; else echo 1000 file; fi; }`,
			spared: []string{"touch file", "known_packages >mark", "echo other >planned"},
		},
		{
			name: "a configuration file of dpkg is removed", libraries: "packages.sh time-service.sh prepare/packages-apt.sh",
			run: "renew_conffiles; [[ -e file ]] || harm",
			setUp: `MARK=mark; echo x >mark; touch -t 200101010000 mark; : >file
dpkg-query() { echo ' file 0'; }; dpkg() { echo 'a: file'; }; apt_install() { :; }; PLANNED=planned; echo a >planned`,
			spared: []string{"echo mine >file", "touch -t 209901010000 mark", "echo other >planned"},
		},
		{
			name: "a disk is formatted", libraries: "prepare/mounts.sh", run: "run_step",
			setUp: `MOUNTS=('disk data ext4 defaults') MOUNTS_FORMAT=(disk); mkdir etc
mountpoint() { false; }; findmnt() { false; }; make_folders() { :; }; mount() { exit; }; mkfs.ext4() { harm; }
wipefs() { if [[ $1 == "$signed" ]]; then echo xfs; fi; }; copy_ends() { truncate -s 9M "$2"; }`,
			spared: []string{"MOUNTS_FORMAT=(disk2)", `echo "$MOUNTS" >etc/fstab`, "findmnt() { true; }", "signed=disk", "signed=./disk",
				"unused() { false; }", "unused() { false; }; commit formatting other", "copy_ends() { false; }"},
		},
		{
			name: "a command of the spec runs", libraries: "ssh-ports.sh commands.sh", run: "run_commands before 'echo HARM'",
			spared: []string{"run_commands before 'echo HARM' >/dev/null"},
		},
	} {
		g.check(t)
	}
}

func TestOnlyUnfinishedReleasesAreDeleted(t *testing.T) {
	const pending = "delete secrets -n space -l owner=helm,name=a,status in (pending-install,pending-upgrade,pending-rollback"
	for states, want := range map[string]string{
		"superseded deployed": "", "deployed pending-upgrade": pending + ")\n", "superseded failed": pending + ")\n",
		"failed failed": pending + ",failed)\n",
	} {
		out, err := inFolder(t, t.TempDir(), `ADDON_NAMES=(a) ADDON_NAMESPACES=(space); kubectl_admin() { echo "$*"; }
delete_leftover_hooks() { :; }; revision_states() { echo `+states+`; }; clear_failed_attempts 0`, "addons.sh")
		if err != nil || out != want {
			t.Errorf("%s: %v: %s", states, err, out)
		}
	}
}

func TestGuardsOfTheRenewal(t *testing.T) {
	functions, _, found := strings.Cut(intoFolder.Replace(string(RenewCertificatesScript())), "\ncase ${1:-} in")
	if !found {
		t.Fatal("the end of the functions is not found")
	}
	functions = "mkdir -p etc/muster muster/renewal; echo NODE_NAME=cp1 MUSTER_WAIT=0 >etc/muster/node.conf\n" + functions + "\n"
	for _, g := range []guarded{
		{
			name: "the control plane restarts", run: "renew ''",
			setUp: `due=yes first=0 pod=True; look() { :; }; answers() { :; }; clock_is_right() { :; }; write_new() { harm; exit; }
own_api() { case $2 in lease) echo "$held" ;; pods) echo "etcd-cp2 $pod" ;; *) cat ;; esac; }`,
			spared: []string{"due=", "answers() { false; }", "clock_is_right() { false; }", "pod=False", "own_api() { false; }",
				`urgent=yes held="1 cp2 $(date -u +%FT%TZ)"`, "mkdir -p proc/7; echo kubeadm >proc/7/comm"},
		},
		{
			name: "the next program restarts", run: "restart_all",
			setUp: `mkdir -p $PODS; touch $PODS/{etcd,kube-apiserver}.yaml $state/restarting
restart() { [[ $1 == etcd ]] || harm; }; is_back() { :; }`,
			spared: []string{"is_back() { false; }"},
		},
		{
			name: "the lease is deleted", run: "end_turn",
			setUp:  `own_api() { if [[ $1 == get ]]; then echo "${holder:-cp1}"; else harm; fi; }`,
			spared: []string{"holder=cp2"},
		},
		{
			name: "the key in a user's kubeconfig is replaced", run: "update_copy ops",
			setUp: `key=new; mkdir .kube; printf ' client-%s-data: old\n' certificate key >.kube/config; digest old >$state/admin-keys
getent() { echo :::::.; }; timeout() { if [[ $6 == cat ]]; then cat "$7"; else harm; fi; }`,
			spared: []string{"digest other >$state/admin-keys"},
		},
	} {
		g.setUp = functions + g.setUp
		g.check(t)
	}
}
