// Checks the operations on each object with Porcupine, and explains a rejection.

package main

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

const (
	searchTimeout = time.Minute // for one object
	contextLines  = 5           // operations that a counterexample shows before the impossible ones
)

// byObject returns what can have read or changed each object. A list reads every object of its group.
func byObject(operations []operation) map[string][]operation {
	result := map[string][]operation{}
	for _, o := range operations {
		switch {
		case !o.definite() && !o.uncertain():
		case o.verb == list:
			for _, name := range o.group.objects {
				o.name, o.response.object = name, o.response.items[name]
				result[name] = append(result[name], o)
			}
		default:
			result[o.name] = append(result[o.name], o)
		}
	}
	return result
}

// end returns the time by which the operation has taken effect.
func (o operation) end() int64 {
	if o.uncertain() {
		return math.MaxInt64
	}
	return int64(o.done)
}

// checkObjects returns a counterexample for each object whose operations are not linearizable.
func checkObjects(objects map[string][]operation) (counterexamples []string, err error) {
	for _, name := range slices.Sorted(maps.Keys(objects)) {
		var input []porcupine.Operation
		for _, o := range objects[name] {
			input = append(input, porcupine.Operation{Input: o, Call: int64(o.call), Return: o.end()})
		}
		switch result, info := porcupine.CheckOperationsVerbose(modelOf(stepFor(objects[name])), input, searchTimeout); result {
		case porcupine.Illegal:
			counterexamples = append(counterexamples, explain(objects[name], longestOrder(info)))
		case porcupine.Unknown:
			err = fmt.Errorf("the search for an order of the operations on %s took more than %v", name, searchTimeout)
		}
	}
	return counterexamples, err
}

// longestOrder returns the indexes of as many operations as Porcupine could put in a legal order.
func longestOrder(info porcupine.LinearizationInfo) (longest []int) {
	for _, order := range info.PartialLinearizations()[0] {
		if len(order) > len(longest) {
			longest = order
		}
	}
	return longest
}

// explain shows the end of a legal order, the state after it, and the operations of which one would have to be next.
func explain(operations []operation, order []int) string {
	var text strings.Builder
	var state register
	step := stepFor(operations)
	fmt.Fprintf(&text, "%s is not linearizable. The longest legal order has %d of %d operations, and ends with\n",
		operations[0].name, len(order), len(operations))
	for position, index := range order {
		_, state = step(state, operations[index])
		if position >= len(order)-contextLines {
			fmt.Fprintf(&text, "  %v\n", operations[index])
		}
	}
	fmt.Fprintf(&text, "The object is then %v. One of these has to be next, but none can be:", state)
	for _, o := range candidates(operations, order) {
		fmt.Fprintf(&text, "\n  %v", o)
	}
	return text.String()
}

// candidates returns the operations outside the order that began before any other of them had ended.
func candidates(operations []operation, order []int) []operation {
	var rest []operation
	for index, o := range operations {
		if !slices.Contains(order, index) {
			rest = append(rest, o)
		}
	}
	first := slices.MinFunc(rest, func(a, b operation) int { return cmp.Compare(a.end(), b.end()) })
	return slices.DeleteFunc(rest, func(o operation) bool { return int64(o.call) > first.end() })
}
