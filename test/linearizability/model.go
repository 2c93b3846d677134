// The sequential specification of one object: a register with a version.

package main

import (
	"fmt"
	"net/http"

	"github.com/anishathalye/porcupine"
)

// register is the state of an object. A write leaves its version, and a creation its UID, open until a response shows
// them. No precondition can match an open one, because clients take preconditions only from earlier responses.
type register struct {
	exists bool
	object
	applied bool   // the manager of server-side apply owns the value; taking ownership is a change
	newest  uint64 // the highest version that was shown, also before a deletion
}

func modelOf(step func(register, operation) (bool, register)) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return register{} },
		Step: func(state, input, _ any) (bool, any) { return step(state.(register), input.(operation)) },
	}
}

// step returns whether the operation's response is possible in this state, and the state after it. An operation with an
// unknown outcome is always executed: it never returns, so "no effect" is its execution after all others.
func (r register) step(o operation) (bool, register) {
	status, next := r.execute(o.request)
	switch {
	case o.response.status == unknown:
		return true, next
	case o.response.status != status:
		return false, r
	case !o.succeeded():
		return true, r
	case o.verb == remove:
		return r.uid == "" || r.uid == o.response.uid, next
	}
	return next.shows(o.response.object)
}

// execute returns the status that Kubernetes gives to the request, and the state after it.
func (r register) execute(q request) (int, register) {
	switch {
	case !r.exists && (q.verb == create || q.verb == apply):
		return http.StatusCreated, register{exists: true, newest: r.newest}.write(q)
	case !r.exists && q.verb == list:
		return http.StatusOK, r
	case !r.exists:
		return http.StatusNotFound, r
	case q.verb.reads():
		return http.StatusOK, r
	case q.verb == create, q.ifVersion != 0 && q.ifVersion != r.version, q.ifUID != "" && q.ifUID != r.uid:
		return http.StatusConflict, r
	case q.verb == remove:
		return http.StatusOK, register{newest: r.newest}
	}
	return http.StatusOK, r.write(q)
}

func (r register) write(q request) register {
	if q.value == r.value && (q.verb != apply || r.applied) {
		return r
	}
	r.value, r.version, r.applied = q.value, 0, q.verb == apply
	return r
}

// shows returns whether a response may contain that object, and the state with what the response has settled.
func (r register) shows(seen object) (bool, register) {
	if !r.exists {
		return seen == object{}, r
	}
	if r.uid == "" {
		r.uid = seen.uid
	}
	if r.version == 0 {
		if seen.version <= r.newest {
			return false, r
		}
		r.version, r.newest = seen.version, seen.version
	}
	return seen == r.object, r
}

func (r register) String() string {
	if r.exists && r.version == 0 {
		return fmt.Sprintf("%q with a version above %d", r.value, r.newest)
	}
	return r.object.String()
}
