// linearizability [OPTION...] URL...: records a history of requests for ConfigMaps at these API endpoints, and checks that
// one copy of the data explains it (test/linearizability/README.md).
//
// The exit status is 0 if the history is accepted, 1 if it is rejected, and 2 if the run proves nothing.
package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

const (
	exitRejected     = 1
	exitInconclusive = 2

	counterexamplesMax = 3
)

func main() {
	o, err := parseOptions()
	exitOn(err)
	fmt.Println("seed", o.seed)
	h, r := record(o)
	fmt.Println("the history began at", r.start.UTC().Format("15:04:05.000"))
	fmt.Println(r.tally)
	if o.output != "" {
		exitOn(os.WriteFile(o.output, []byte(h.String()), 0o644))
	}
	violations := checkTerms(h.terms)
	switch o.mode {
	case rejectWarnings:
		violations = append(violations, checkWarnings(h)...)
	case mergeWarnings:
		h = h.inPartition()
	}
	objects := byObject(h.operations)
	counterexamples, undecided := checkObjects(objects)
	violations = append(violations, checkWatches(h)...)
	if len(counterexamples)+len(violations) > 0 {
		shown := append(counterexamples[:min(len(counterexamples), counterexamplesMax)], violations...)
		fmt.Println(strings.Join(shown, "\n\n"))
		fmt.Printf("rejected: %d of %d objects are not linearizable, and %d rules of watches, Leases and warnings are violated\n",
			len(counterexamples), len(objects), len(violations))
		os.Exit(exitRejected)
	}
	if o.mode == mergeWarnings {
		exitOn(r.tally.checkPartition())
	}
	exitOn(errors.Join(undecided, r.progress(), checkWatchProgress(h.streams, len(o.endpoints), o.faults)))
	fmt.Printf("accepted: %d objects, %d watches and %d terms of a Lease\n", len(objects), len(h.streams), len(h.terms))
}

func exitOn(err error) {
	if err != nil {
		fmt.Println("inconclusive:", err)
		os.Exit(exitInconclusive)
	}
}
