// Checks that enough has succeeded: a cluster that refuses everything is linearizable too.

package main

import (
	"errors"
	"fmt"
)

const (
	writesMin          = 20 // successful ones, for each endpoint
	successesMin       = 3  // for each verb
	definitePercentMin = 90
)

type tally struct {
	total, definite int
	warned          int   // successful writes with the warning, if they are to be merged
	writes          []int // successful ones, by endpoint
	successes       map[verb]int
	lastFailure     string
}

func newTally(endpoints int) *tally {
	return &tally{writes: make([]int, endpoints), successes: map[verb]int{}}
}

// addInPartition is add for mergeWarnings, where a response with the warning is no progress.
func (t *tally) addInPartition(o operation) {
	if o.response.warned && o.succeeded() && !o.verb.reads() {
		t.warned++
	}
	t.add(o.inPartition())
}

// checkPartition: a server that is cut off has to go on serving people.
func (t *tally) checkPartition() error {
	if t.warned == 0 {
		return errors.New("no write was acknowledged with the warning")
	}
	return nil
}

func (t *tally) add(o operation) {
	t.total++
	if o.definite() {
		t.definite++
	} else {
		t.lastFailure = o.response.detail
	}
	if o.succeeded() {
		t.successes[o.verb]++
		if !o.verb.reads() {
			t.writes[o.endpoint]++
		}
	}
}

// check returns what is lacking. Under faults any number of requests may fail, and some endpoints may do all the work.
func (t *tally) check(faults bool) error {
	for _, v := range verbs {
		if t.successes[v] < successesMin {
			return fmt.Errorf("%s has succeeded %d times, and %d are required", v, t.successes[v], successesMin)
		}
	}
	sum := 0
	for endpoint, writes := range t.writes {
		if !faults && writes < writesMin {
			return fmt.Errorf("endpoint %d has acknowledged %d writes, and %d are required", endpoint+1, writes, writesMin)
		}
		sum += writes
	}
	if required := writesMin * len(t.writes); sum < required {
		return fmt.Errorf("%d writes were acknowledged, and %d are required", sum, required)
	}
	if !faults && t.definite*100 < t.total*definitePercentMin {
		return fmt.Errorf("only %d of %d requests got a definite response", t.definite, t.total)
	}
	return nil
}

// checkWatchProgress: each endpoint's watch reaches the end without a 410. Under faults, one watch has to reach it.
func checkWatchProgress(streams []stream, endpoints int, faults bool) error {
	complete := 0
	for _, s := range streams {
		if s.complete {
			complete++
		} else if !faults {
			return fmt.Errorf("the watch of endpoint %d has expired or stalled at version %d", s.endpoint+1, s.until())
		}
	}
	if complete == 0 || !faults && complete < endpoints {
		return fmt.Errorf("%d of %d watches have reached the end", complete, endpoints)
	}
	return nil
}

func (t *tally) String() string {
	text := fmt.Sprintf("%d requests; acknowledged writes by endpoint: %v", t.total, t.writes)
	if t.warned > 0 {
		text += fmt.Sprintf(", and %d with the warning", t.warned)
	}
	if t.definite < t.total {
		text += fmt.Sprintf("; %d without a definite response, the last: %s", t.total-t.definite, t.lastFailure)
	}
	return text
}
