// Finds the pod of an address in the records that CNI keeps on each Node.
//
// The API server learns the address only after the pod has started. Until then no policy would apply to the pod, and a
// short Job would escape them all. The controller avoids that with NRI, which containerd 1.6 lacks.

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"

	core "k8s.io/client-go/informers/core/v1"
	"k8s.io/client-go/tools/cache"
)

// These three types replace one method: Informer().GetIndexer().ByIndex.
type podInformer struct {
	core.PodInformer
	nodes string
}

type indexInformer struct {
	cache.SharedIndexInformer
	nodes string
}

type addressIndex struct {
	cache.Indexer
	nodes string
}

func (pods podInformer) Informer() cache.SharedIndexInformer {
	return indexInformer{pods.PodInformer.Informer(), pods.nodes}
}

func (pods indexInformer) GetIndexer() cache.Indexer {
	return addressIndex{pods.SharedIndexInformer.GetIndexer(), pods.nodes}
}

// ByIndex returns the pod that has this address. The controller takes an error to mean that it is no pod's address.
func (pods addressIndex) ByIndex(_, address string) ([]any, error) {
	leases, _ := filepath.Glob(filepath.Join(pods.nodes, "*/lib/cni/networks/pods", address))
	if len(leases) == 0 {
		return nil, os.ErrNotExist
	}
	key, err := holder(leases[0])
	if err != nil {
		return nil, err
	}

	pod, exists, _ := pods.GetByKey(key)
	if !exists {
		return nil, os.ErrNotExist
	}
	return []any{pod}, nil
}

// holder returns NAMESPACE/NAME of the pod that has this lease of the plugin `host-local`.
func holder(lease string) (string, error) {
	text, err := os.ReadFile(lease)
	if err != nil {
		return "", err
	}
	sandbox, _, _ := strings.Cut(string(text), "\r\n")

	text, err = os.ReadFile(filepath.Join(filepath.Dir(lease), "../../results", "pods-"+sandbox+"-eth0"))
	if err != nil {
		return "", err
	}
	var result struct{ CniArgs [][2]string }
	if err := json.Unmarshal(text, &result); err != nil {
		return "", err
	}

	arguments := map[string]string{}
	for _, pair := range result.CniArgs {
		arguments[pair[0]] = pair[1]
	}
	return arguments["K8S_POD_NAMESPACE"] + "/" + arguments["K8S_POD_NAME"], nil
}
