// Command kstatus judges resources as Helm 4 and Flux do.
//
// Usage: kstatus FAILED CURRENT, with the two CEL expressions of a health check of Flux. For each JSON object on the standard input,
// it prints the status according to kstatus, and that according to the expressions.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"

	"github.com/fluxcd/cli-utils/pkg/kstatus/status"
	"github.com/google/cel-go/cel"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: kstatus FAILED CURRENT")
	}
	failed, current := predicate(os.Args[1]), predicate(os.Args[2])

	for input := json.NewDecoder(os.Stdin); input.More(); {
		var resource unstructured.Unstructured
		check(input.Decode(&resource))
		result, err := status.Compute(&resource)
		check(err)

		// Flux compares the generations before it evaluates any expression.
		flux := status.InProgressStatus
		observed, found, _ := unstructured.NestedInt64(resource.Object, "status", "observedGeneration")
		switch {
		case found && observed != resource.GetGeneration():
		case failed(resource.Object):
			flux = status.FailedStatus
		case current(resource.Object):
			flux = status.CurrentStatus
		}
		fmt.Println(result.Status, flux)
	}
}

func predicate(expression string) func(map[string]any) bool {
	env, err := cel.NewEnv()
	check(err)
	tree, issues := env.Parse(expression)
	check(issues.Err())
	program, err := env.Program(tree)
	check(err)

	return func(resource map[string]any) bool {
		value, _, err := program.Eval(resource)
		check(err)
		return value.Value().(bool)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
