package main

import "testing"

// tallyOf returns the counts of two endpoints that have answered each verb so often with success, and some with nothing.
func tallyOf(first, second, unanswered int) *tally {
	t := newTally(2)
	for endpoint, rounds := range []int{first, second} {
		for i := range rounds * len(verbs) {
			t.add(operation{request: request{verb: verbs[i%len(verbs)]}, endpoint: endpoint, response: response{status: 200}})
		}
	}
	for range unanswered {
		t.add(lost("a"))
	}
	return t
}

func TestTooFewSuccessesFail(t *testing.T) {
	for name, c := range map[string]struct {
		tally           *tally
		healthy, faults bool
	}{
		"enough":        {tallyOf(10, 10, 1), true, true},
		"nothing":       {tallyOf(0, 0, 0), false, false},
		"few writes":    {tallyOf(2, 2, 0), false, false},
		"dead endpoint": {tallyOf(20, 0, 0), false, true},
		"many timeouts": {tallyOf(10, 10, 100), false, true},
	} {
		if healthy, faults := c.tally.check(false), c.tally.check(true); (healthy == nil) != c.healthy || (faults == nil) != c.faults {
			t.Errorf("%s: %v; under faults: %v", name, healthy, faults)
		}
	}
}

func TestWatchesHaveToReachTheEnd(t *testing.T) {
	one := []stream{{complete: true}, {endpoint: 1}}
	if checkWatchProgress(one, 2, false) == nil || checkWatchProgress(one[:1], 2, false) == nil {
		t.Error("a healthy cluster may lose a watch")
	}
	if checkWatchProgress(one, 2, true) != nil || checkWatchProgress(one[1:], 2, true) == nil {
		t.Error("under faults, exactly one complete watch should be required")
	}
}
