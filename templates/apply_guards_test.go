package templates

import "testing"

func TestGuardsOfAJob(t *testing.T) {
	for _, g := range []guarded{
		{
			name: "a sudoers file is written", libraries: "apply/files.sh", run: "run_step",
			setUp: `APPLY=. file_paths=(./etc/sudoers.d/muster-ops) file_sources=(new); echo valid >new
visudo() { [[ $1 == -cf ]] && grep -qx valid "$2"; }; keep() { :; }; place() { harm; }`,
			spared: []string{"echo broken >new"},
		},
		{
			// A renewal holds the lock for ever. One that has not begun waits for gen, so the job must not wait for it.
			name: "the steps run next to a renewal", run: relocated(t, "apply.sh"),
			setUp: `APPLY=$STATE/apply JOB=$STATE/apply/job; mkdir -p $JOB/begun $STATE/renewal
echo running start >$APPLY/state; echo 'steps=(apply_files)' >$JOB/job.conf; : >apply.go
load_conf() { :; }; flock() { if [[ $1 == -n ]]; then false; else exit; fi; }; define_step() { harm; exit; }; set +e -- run`,
			spared: []string{": >$STATE/renewal/written", ": >$STATE/renewal/restarting"},
		},
	} {
		g.check(t)
	}
}
