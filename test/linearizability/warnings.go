// The warning with which a server that is cut off answers a person from its own state (docs/concepts/consistency.md),
// and what a history has to satisfy if it has such responses.

package main

import (
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

const warningText = "has no quorum"

// warningMode is what the warning means for a run.
type warningMode string

const (
	rejectWarnings warningMode = "reject" // it fails the run
	ignoreWarnings warningMode = "ignore" // the response has to be linearizable like any other
	mergeWarnings  warningMode = "merge"  // the response proves nothing, and a write may be merged later
)

func hasWarning(r *http.Response) bool {
	return slices.ContainsFunc(r.Header.Values("Warning"), func(text string) bool { return strings.Contains(text, warningText) })
}

// warnings observes all responses, also those to watches and to the candidates for the Lease.
type warnings struct {
	mutex  sync.Mutex
	first  map[int]string // by endpoint
	newest map[int]bool   // whether the endpoint's newest response had the warning
}

func (w *warnings) observe(endpoint int, m message, r *http.Response) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if w.first == nil {
		w.first, w.newest = map[int]string{}, map[int]bool{}
	}
	w.newest[endpoint] = hasWarning(r)
	if w.newest[endpoint] && w.first[endpoint] == "" {
		w.first[endpoint] = fmt.Sprintf("%s %s %s -> %d %s",
			time.Now().UTC().Format("15:04:05.000"), m.method, r.Request.URL.RequestURI(), r.StatusCode, r.Header.Values("Warning"))
	}
}

func (w *warnings) cutOff(endpoint int) bool {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return w.newest[endpoint]
}

// checkWarnings reports the first warning of each endpoint.
func checkWarnings(h history) (violations []string) {
	for _, endpoint := range slices.Sorted(maps.Keys(h.warnings)) {
		violations = append(violations, fmt.Sprintf("Endpoint %d has answered without a quorum:\n  %s", endpoint+1, h.warnings[endpoint]))
	}
	return violations
}

// inPartition returns the operation as the model gets it with mergeWarnings. A read or a refusal with the warning is left
// out. Any other write with the warning may be merged, and so may one whose response was lost, since that may have had it.
func (o operation) inPartition() operation {
	if !o.response.warned && !o.response.lost {
		return o
	}
	status := unsent
	if o.succeeded() || o.response.status == unknown {
		status = unknown
	}
	o.response = response{status: status, detail: o.result()}
	o.replayed = o.uncertain()
	return o
}

// inPartition returns the history as it is checked with mergeWarnings. A server that was cut off has shown its own writes
// to its watches, so these are left out.
func (h history) inPartition() history {
	h.operations = slices.Clone(h.operations)
	for i, o := range h.operations {
		h.operations[i] = o.inPartition()
	}
	h.streams = slices.DeleteFunc(slices.Clone(h.streams), func(s stream) bool { return h.warnings[s.endpoint] != "" })
	return h
}

// stepReplayed is step for an object that a merge may have written. A write is merged field by field. So it may take
// effect without its conditions, and a creation may change an object that exists. If its value loses, its other fields
// may still give the object a new version and a new field manager. Only a creation brings a missing object back.
func (r register) stepReplayed(o operation) (bool, register) {
	switch {
	case o.replayed && o.verb == remove:
		return true, register{newest: r.newest}
	case o.replayed && (r.exists || o.verb == create || o.verb == apply):
		r.exists, r.value, r.version = true, o.value, 0
		return true, r
	case !r.exists:
		return r.step(o)
	case o.response.status == http.StatusConflict && o.ifVersion != 0:
		return true, r
	}
	if o.verb == apply && o.value == r.value && o.response.version == r.version {
		r.applied = true // the merge may have made it an owner
	}
	if o.succeeded() && o.verb != remove && o.response.version > r.newest {
		if status, _ := r.execute(o.request); status == o.response.status {
			o.ifVersion, r.version = 0, 0
		}
	}
	return r.step(o)
}

// stepFor returns the specification for the operations on one object. It is exact until a write that may be merged begins.
func stepFor(operations []operation) func(register, operation) (bool, register) {
	first := int64(math.MaxInt64)
	for _, o := range operations {
		if o.replayed {
			first = min(first, int64(o.call))
		}
	}
	return func(r register, o operation) (bool, register) {
		if first == math.MaxInt64 || o.end() < first {
			return r.step(o)
		}
		return r.stepReplayed(o)
	}
}
