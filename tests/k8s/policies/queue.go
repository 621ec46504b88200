// Sends the first packet of each connection to the controller.

package main

import (
	"fmt"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"github.com/google/nftables/xt"
)

const queueNumber = 100

// queueNewConnections uses the target NFQUEUE of iptables, because some kernels lack the statement `queue` of nftables.
func queueNewConnections() error {
	kernel, err := nftables.New()
	if err != nil {
		return err
	}
	table := kernel.AddTable(&nftables.Table{Name: "policies", Family: nftables.TableFamilyINet})
	kernel.FlushTable(table)

	// As in any network plugin, a policy sees a packet after kube-proxy has replaced the address and port of a Service.
	// What the Node itself sends, such as a probe, does not pass this hook.
	chain := kernel.AddChain(&nftables.Chain{
		Name:     "prerouting",
		Table:    table,
		Type:     nftables.ChainTypeFilter,
		Hooknum:  nftables.ChainHookPrerouting,
		Priority: nftables.ChainPriorityRef(*nftables.ChainPriorityNATDest + 5),
	})
	queue := xt.Unknown(binaryutil.NativeEndian.PutUint16(queueNumber))
	kernel.AddRule(&nftables.Rule{Table: table, Chain: chain, Exprs: []expr.Any{
		&expr.Ct{Register: 1, Key: expr.CtKeySTATE},
		&expr.Cmp{Register: 1, Op: expr.CmpOpEq, Data: binaryutil.NativeEndian.PutUint32(expr.CtStateBitNEW)},
		&expr.Target{Name: "NFQUEUE", Info: &queue},
	}})

	if err := kernel.Flush(); err != nil {
		return fmt.Errorf("the kernel needs the modules nft_compat and xt_NFQUEUE: %w", err)
	}
	return nil
}
