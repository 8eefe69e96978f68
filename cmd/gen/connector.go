package main

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"muster/internal/base/terminal"
	"muster/internal/generate"
	"muster/internal/operate"
	"muster/internal/operate/apply"
	"muster/internal/operate/status"
	"muster/internal/provision/vm"
	"muster/internal/provision/vm/local"
	"muster/internal/rendezvous/backup"
)

// clusterTarget records which of a spec's two clusters a run targets: the virtual machines of gen up, or the real
// cluster.
type clusterTarget struct {
	// local and real are the values of -local and -real.
	local, real bool
	chosen      local.ClusterKind
	// cluster is the cluster's name. It is empty until the spec has been read.
	cluster string
	// doneMessage is the last line of a command that has changed a cluster. It names that cluster.
	doneMessage string
	// readOnly is true if -secrets is a read-only credential, which suggested commands cannot use.
	readOnly bool
}

// clusterConnector chooses between the real cluster and the virtual machines of gen up, and connects to the chosen
// cluster.
type clusterConnector struct {
	proc    *processEnv
	ui      *printer
	hints   *hintFormatter
	files   *workspace
	timeout time.Duration
}

// commandsWithTargetFlags lists the commands that accept -local and -real.
var commandsWithTargetFlags = []string{"status", "kubeconfig", "backup", "restore", "reopen", "revoke", "apply", "remove",
	"logs", "report", "drain", "uncordon"}

// addClusterFlags adds the flags of every command that connects to a running cluster.
func (cn *clusterConnector) addClusterFlags(c *cobra.Command) {
	cn.files.addSpecCommandFlags(c)
	c.Flags().StringSliceVar(&cn.files.via, "via", nil, "reach the real control planes at this comma-separated list of HOST or HOST:PORT, "+
		"such as 127.0.0.1 for a forwarded port (default: the addresses of the spec)")
	if !slices.Contains(commandsWithTargetFlags, c.Name()) {
		return
	}
	c.Flags().BoolVar(&cn.files.target.local, "local", false,
		"act on the virtual machines of gen up; if the spec has any, this flag or -real is "+
			"required")
	c.Flags().BoolVar(&cn.files.target.real, "real", false, "act on the real cluster")
	c.PostRun = func(*cobra.Command, []string) {
		if cn.files.target.doneMessage != "" {
			cn.ui.successf("%s", cn.files.target.doneMessage)
		}
	}
}

// targetFromFlags returns the cluster that -local, -real or -via selects, or local.Unspecified if none of these flags
// is set.
func (cn *clusterConnector) targetFromFlags() (local.ClusterKind, error) {
	named := cn.files.target.real || len(cn.files.via) > 0
	switch {
	case cn.files.target.local && named:
		return local.Unspecified, wrongUsage(
			"-local is for the virtual machines, and -real and -via are for the real cluster: use only one of them")
	case cn.files.target.local:
		return local.Virtual, nil
	case named:
		return local.Real, nil
	}
	return local.Unspecified, nil
}

// chooseCluster reads the spec and its secrets, and decides whether the command targets the real cluster or the
// virtual machines of gen up. The returned vm.Cluster is nil for the real cluster.
//
// If both clusters are possible, and no flag selects one, it returns errClusterNotChosen.
func (cn *clusterConnector) chooseCluster() (*generate.Result, *vm.Cluster, error) {
	named, err := cn.targetFromFlags()
	if err != nil {
		return nil, nil, err
	}
	result, err := cn.files.readSpecAndReportProblems(cn.files.project().Read)
	if err != nil {
		return nil, nil, err
	}
	bundle, err := cn.files.project().LoadClusterSecrets(result.Cluster)
	if err != nil {
		return nil, nil, err
	}
	machines, err := cn.findVMCluster(result.Cluster.Metadata.Name.V)
	if err != nil && named == local.Virtual {
		return nil, nil, err
	}
	if err != nil { // without a home directory, there are no virtual machines
		return result, nil, nil
	}
	cn.files.target.chosen, err = local.SelectCluster(result.Cluster, bundle, machines, named)
	if errors.Is(err, local.ErrAmbiguousCluster) {
		return nil, nil, errClusterNotChosen
	}
	if err != nil {
		return nil, nil, err
	}
	if cn.files.target.chosen == local.Virtual {
		if named == local.Unspecified {
			cn.ui.info("asking the virtual machines of gen up; -real means the real cluster")
		}
		return result, machines, nil
	}
	if named == local.Unspecified && cn.isCreatedFromThisSpec(machines) {
		return nil, nil, errClusterNotChosen
	}
	if named == local.Unspecified && machines.Exists() {
		cn.ui.info("this is about the real cluster; -local means the virtual machines of gen up")
	}
	return result, nil, nil
}

var errClusterNotChosen = wrongUsage("%v: add -real for the real cluster, or -local for the virtual machines", local.ErrAmbiguousCluster)

// isCreatedFromThisSpec reports whether the virtual machines were created from the current spec file. It ignores their
// secrets, because an additional -spec file may have given them different secrets.
func (cn *clusterConnector) isCreatedFromThisSpec(machines *vm.Cluster) bool {
	own := cn.proc.splitSpecList(cn.files.absoluteSpecList())
	return machines.SpecPath() != "" && slices.Contains(cn.proc.splitSpecList(machines.SpecPath()), own[len(own)-1])
}

// connect returns the cluster that the command targets. It does not open a network connection yet.
func (cn *clusterConnector) connect() (*operate.Cluster, error) {
	result, machines, err := cn.chooseCluster()
	if err != nil {
		return nil, err
	}
	r, err := cn.connectTo(result, machines)
	if err != nil || machines == nil {
		return r, err
	}
	local.WarnIfSecretsShared(machines)
	return r, nil
}

// connectForChange is like connect, and also makes the command print the name of the changed cluster as its last line.
func (cn *clusterConnector) connectForChange() (*operate.Cluster, error) {
	r, err := cn.connect()
	if err == nil {
		cn.files.target.doneMessage = "done in " + r.DescribeLocation()
	}
	return r, err
}

// explainWrongClusterBackup returns a clearer error for a backup that cannot be decrypted because it belongs to the spec's
// other cluster (real or gen up). Other failures are returned unchanged.
func (cn *clusterConnector) explainWrongClusterBackup(r *operate.Cluster, path string, failure error) error {
	bundle, err := cn.files.project().LoadClusterSecrets(r.Cluster)
	if err != nil || !errors.Is(failure, backup.ErrWrongKey) {
		return failure
	}
	switch local.FindBackupOwner(path, r.Cluster, bundle) {
	case local.Virtual:
		return fmt.Errorf("%s is a backup of the virtual machines of gen up, not of the real cluster: %s recreates them from it", path,
			cn.hints.command("up", "-restore", path))
	case local.Real:
		if cn.files.target.chosen != local.Virtual {
			return fmt.Errorf("%s is encrypted for %s: remove -old-secrets", path, cn.files.secretsDisplayName())
		}
		return fmt.Errorf("%s is a backup of the real cluster, and not of the virtual machines of gen up: %s checks it", path,
			cn.hints.command("backup", "-check", path, "-real"))
	}
	return failure
}

// connectTo returns the cluster of the given virtual machines, or the real cluster if machines is nil.
func (cn *clusterConnector) connectTo(result *generate.Result, machines *vm.Cluster) (*operate.Cluster, error) {
	bundle, err := cn.files.project().LoadClusterSecrets(result.Cluster)
	if err != nil {
		return nil, err
	}
	if machines != nil {
		return local.Connect(result.Cluster, bundle, machines, cn.operateOptions())
	}
	r, err := operate.Connect(result.Cluster, bundle, cn.operateOptions())
	if errors.Is(err, operate.ErrInvalidAddress) {
		return nil, wrongUsage("-via: %v", err)
	}
	return r, err
}

// renderInputsForCluster returns the project, secrets and virtual machines that are needed to render the spec for the
// connected cluster r.
func (cn *clusterConnector) renderInputsForCluster(r *operate.Cluster) (running local.RunningCluster, err error) {
	running = local.RunningCluster{Project: cn.files.project(), Secrets: r.Bundle()}
	if r.IsLocal() {
		running.Machines, err = cn.findVMCluster(r.Metadata.Name.V)
	}
	return running, err
}

func (cn *clusterConnector) operateOptions() operate.Options {
	return operate.Options{Via: cn.files.via, Self: executableName(), Hints: cn.hints.format, Secrets: cn.files.secretsDisplayName(),
		By: apply.CurrentUserAtHost(), Now: cn.proc.now}
}

// waitOptions returns the options for waiting on machines. Progress goes to stdout, or to stderr with -json.
func (cn *clusterConnector) waitOptions() operate.WaitOptions {
	watch := &status.ProgressDisplay{Out: cn.ui.stdout}
	if cn.ui.resultAsJSON {
		watch.Out = cn.ui.stderr
	}
	watch.Size = terminal.Size(watch.Out)
	return operate.WaitOptions{Watch: watch, Timeout: cn.timeout}
}

// connectWithOldSecrets returns the same cluster as r, but with the secrets from before a rotation.
func (cn *clusterConnector) connectWithOldSecrets(r *operate.Cluster, file string) (*operate.Cluster, error) {
	file = cn.proc.path(file)
	bundle, err := cn.files.project().LoadOldSecrets(file)
	if err != nil {
		return nil, err
	}
	if bundle.Fingerprint() == r.Bundle().Fingerprint() {
		return nil, wrongUsage("-old-secrets and %s have the same secrets: pass the new file as -secrets. To create one:\n  %s",
			cn.files.secretsDisplayName(), cn.hints.command("secrets", "-next", "new.secrets"))
	}
	options := cn.operateOptions()
	options.Secrets = file
	return operate.Connect(r.Cluster, bundle, options)
}

func (cn *clusterConnector) addTimeoutFlag(c *cobra.Command) {
	c.Flags().DurationVar(&cn.timeout, "timeout", defaultWaitTimeout,
		"give up after this time without any change, such as 90s or 1h; 0 is never")
}

func (cn *clusterConnector) findVMCluster(name string) (*vm.Cluster, error) {
	machines, err := vm.FindCluster(name)
	if err != nil {
		return nil, err
	}
	machines.Print = cn.ui.info
	machines.Command = cn.hints.format
	return machines, nil
}

// loadVMCluster returns the spec's virtual machines and the fingerprint of the spec's secrets. It does not print the
// spec's warnings.
func (cn *clusterConnector) loadVMCluster() (machines *vm.Cluster, secrets string, err error) {
	cn.files.warningsReported = true
	result, err := cn.files.readSpecAndReportProblems(cn.files.project().Read)
	if err != nil {
		return nil, "", err
	}
	bundle, err := cn.files.project().LoadClusterSecrets(result.Cluster)
	if err != nil {
		return nil, "", err
	}
	machines, err = cn.findVMCluster(result.Cluster.Metadata.Name.V)
	if err != nil {
		return nil, "", err
	}
	return machines, bundle.Fingerprint(), machines.Load(bundle.Fingerprint())
}
