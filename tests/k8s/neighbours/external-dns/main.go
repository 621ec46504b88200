// One pass of ExternalDNS, with its own flags, sources, plan and registry, into its provider `inmemory`. Prints the zone.
// Its own main has the clients of all clouds in it.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"sigs.k8s.io/external-dns/endpoint"
	"sigs.k8s.io/external-dns/pkg/apis/externaldns"
	"sigs.k8s.io/external-dns/plan"
	"sigs.k8s.io/external-dns/provider/inmemory"
	"sigs.k8s.io/external-dns/registry/txt"
	"sigs.k8s.io/external-dns/source"
	"sigs.k8s.io/external-dns/source/annotations"
	"sigs.k8s.io/external-dns/source/wrappers"
)

func main() {
	ctx, flags := context.Background(), externaldns.NewConfig()
	check(flags.ParseFlags(os.Args[1:]))
	annotations.SetAnnotationPrefix(flags.AnnotationPrefix)
	sources := must(wrappers.Build(ctx, must(source.NewSourceConfig(flags))))
	provider := must(inmemory.New(ctx, flags, endpoint.NewDomainFilter(flags.DomainFilter)))
	registry := must(txt.New(flags, provider))
	wanted := plan.Plan{
		Policies:       []plan.Policy{plan.Policies[flags.Policy]},
		Current:        must(registry.Records(ctx)),
		Desired:        must(registry.AdjustEndpoints(must(sources.Endpoints(ctx)))),
		ManagedRecords: flags.ManagedDNSRecordTypes,
		OwnerID:        registry.OwnerID(),
	}
	check(registry.ApplyChanges(ctx, wanted.Calculate().Changes))
	for _, record := range must(provider.Records(ctx)) {
		for _, target := range record.Targets {
			fmt.Printf("%s. %d IN %s %s\n", record.DNSName, record.RecordTTL, record.RecordType, target)
		}
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
