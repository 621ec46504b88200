// Enforces NetworkPolicies on one Node with the controller of kube-network-policies, which kind uses too.
//
// Usage: policies KUBECONFIG NODES, where the folder NODES has the disk of each Node.
//
// The controller judges the first packet of each connection. This program differs from its own in how packets reach it
// (queue.go), in how it finds the pod of an address (addresses.go), and in logging what it denies (denials.go).
package main

import (
	"context"
	"log"
	"os"

	"github.com/go-logr/logr"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"
	"sigs.k8s.io/kube-network-policies/pkg/networkpolicy"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: policies KUBECONFIG NODES")
	}
	if err := enforce(os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

func enforce(kubeconfig, nodes string) error {
	// This comes first, because the kernel drops new connections until the controller reads the queue.
	if err := queueNewConnections(); err != nil {
		return err
	}

	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return err
	}
	config.ContentType = "application/vnd.kubernetes.protobuf"
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}

	factory := informers.NewSharedInformerFactory(client, 0)
	// The name only selects the pods for the controller's own nftables rules, which `queueNewConnections` replaces.
	settings := networkpolicy.Config{QueueID: queueNumber, NodeName: "none", NRIdisabled: true}
	controller, err := networkpolicy.NewController(
		client,
		factory.Networking().V1().NetworkPolicies(),
		factory.Core().V1().Namespaces(),
		podInformer{factory.Core().V1().Pods(), nodes},
		nil, nil, nil, nil, // for AdminNetworkPolicies
		settings,
	)
	if err != nil {
		return err
	}

	ctx := klog.NewContext(context.Background(), logr.New(&denials{}))
	factory.Start(ctx.Done())
	return controller.Run(ctx)
}
