// A person's requests at an endpoint that may be on a minority (docs/concepts/consistency.md). Its reads prove nothing, and
// its writes take effect later or never. The merge may drop their conditions, and may give an object a new version although
// nothing has changed. All else has to hold for the responses of the other endpoints. Watches only have to reach the end,
// because they can show both blocks of a short fork.

package main

import (
	"net/http"
	"slices"
)

// tentative returns the operation as it is recorded for that endpoint.
func (o operation) tentative() operation {
	status := unsent
	if o.succeeded() || !o.definite() && o.response.status != unsent {
		status = unknown
	}
	o.response = response{status: status, detail: "through the minority"}
	o.replayed = true
	return o
}

// stepReplayed is step for an object that a merge may have written.
func (r register) stepReplayed(o operation) (bool, register) {
	switch {
	case o.replayed && o.verb == remove:
		return true, register{newest: r.newest}
	case o.replayed:
		r.exists, r.value, r.version = true, o.value, 0
		return true, r
	case !r.exists:
		return r.step(o)
	case o.response.status == http.StatusConflict && o.ifVersion != 0:
		return true, r
	}
	if o.ifVersion > r.newest { // from a response of the minority
		r.version, r.newest = o.ifVersion, o.ifVersion
	}
	if r.uid == "" && o.response.status != http.StatusConflict {
		r.uid = o.ifUID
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

// stepFor returns the specification for the operations on one object.
func stepFor(operations []operation) func(register, operation) (bool, register) {
	if slices.ContainsFunc(operations, func(o operation) bool { return o.replayed && o.uncertain() }) {
		return register.stepReplayed
	}
	return register.step
}
