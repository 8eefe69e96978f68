// Calico's operator with those of its controllers that make the pod network. The operator's own main package cannot be built from
// its module, which lacks the charts of Istio.
package main

import (
	"fmt"
	"os"

	"github.com/tigera/operator/pkg/apis"
	"github.com/tigera/operator/pkg/common"
	"github.com/tigera/operator/pkg/common/discovery"
	"github.com/tigera/operator/pkg/controller/installation"
	"github.com/tigera/operator/pkg/controller/ippool"
	"github.com/tigera/operator/pkg/controller/migration/datastoremigration"
	"github.com/tigera/operator/pkg/controller/options"
	"github.com/tigera/operator/pkg/controller/secrets"
	"github.com/tigera/operator/pkg/imports/crds"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	ctrl.SetLogger(zap.New())
	config, err := ctrl.GetConfig()
	if err != nil {
		return err
	}
	scheme := runtime.NewScheme()
	if err := clientgoscheme.AddToScheme(scheme); err != nil {
		return err
	}
	if err := apis.AddToScheme(scheme, false); err != nil {
		return err
	}
	if err := datastoremigration.AddToScheme(scheme); err != nil {
		return err
	}
	direct, err := client.New(config, client.Options{Scheme: scheme})
	if err != nil {
		return err
	}
	if err := crds.Ensure(direct, "Calico", false, ctrl.Log); err != nil {
		return err
	}
	manager, err := ctrl.NewManager(config, ctrl.Options{Scheme: scheme, Metrics: server.Options{BindAddress: "0"}})
	if err != nil {
		return err
	}
	clientset, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	version, err := common.GetKubernetesVersion(clientset)
	if err != nil {
		return err
	}
	context := ctrl.SetupSignalHandler()
	provider, err := discovery.AutoDiscoverProvider(context, clientset)
	if err != nil {
		return err
	}
	settings := options.ControllerOptions{
		DetectedProvider: provider, ClusterDomain: "cluster.local", KubernetesVersion: version,
		ShutdownContext: context, K8sClientset: clientset, APIDiscovery: discovery.DiscoverAPIs(manager.GetRESTMapper()),
	}
	for _, add := range []func(ctrl.Manager, options.ControllerOptions) error{
		secrets.AddClusterCAController, ippool.Add, installation.Add,
	} {
		if err := add(manager, settings); err != nil {
			return err
		}
	}
	return manager.Start(context)
}
