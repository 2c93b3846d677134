// The history: what clients have requested and received, and what watches have delivered.

package main

import (
	"fmt"
	"net/http"
	"strings"
	"time"
)

type verb string

const (
	create verb = "create"
	get    verb = "get"
	list   verb = "list"
	update verb = "update"
	patch  verb = "patch"
	apply  verb = "apply"
	remove verb = "delete"
)

var verbs = []verb{create, get, list, update, patch, apply, remove}

func (v verb) reads() bool { return v == get || v == list }

// object is one version of a ConfigMap. The zero value is a missing object.
type object struct {
	value   string
	version uint64
	uid     string
}

type request struct {
	verb      verb
	group     *group
	name      string // empty for a list, which reads the whole group
	value     string
	unique    bool   // this is the first request with that value
	ifVersion uint64 // preconditions, unless zero
	ifUID     string
}

// The statuses of requests that got no definite response.
const (
	unsent  = -1 // there was no connection, so the request has no effect
	unknown = 0  // it may take effect at any later time, or never
)

type response struct {
	status int
	object                   // a delete returns only the UID, and a list its own version
	items  map[string]object // of a list
	detail string            // why the request failed
	warned bool              // it has the warning of a server without a quorum
	lost   bool              // not even its header has arrived
}

type operation struct {
	request
	response         response
	client, endpoint int
	call, done       time.Duration
	replayed         bool // it is a write that may be merged after a partition
}

func (o operation) succeeded() bool {
	return o.response.status == http.StatusOK || o.response.status == http.StatusCreated
}

func (o operation) definite() bool { return o.response.status > unknown }

// uncertain is true for a write that may have taken effect without an acknowledgement.
func (o operation) uncertain() bool { return o.response.status == unknown && !o.verb.reads() }

type eventType string

const (
	added    eventType = "ADDED"
	modified eventType = "MODIFIED"
	deleted  eventType = "DELETED"
)

type event struct {
	kind eventType
	name string
	object
}

// stream is a list and the watch that continues it, across reconnections. After a 410 a new stream begins.
type stream struct {
	endpoint int
	from     uint64
	initial  map[string]object
	events   []event
	complete bool // it has delivered the marker that is written after all other requests
}

// until returns the version up to which the stream has to have every change.
func (s stream) until() uint64 {
	if len(s.events) == 0 {
		return s.from
	}
	return s.events[len(s.events)-1].version
}

type history struct {
	operations []operation // in the order of their calls
	streams    []stream
	terms      []term
	warnings   map[int]string // the first one of each endpoint
}

func (o object) String() string {
	if o == (object{}) {
		return "missing"
	}
	return fmt.Sprintf("%q version %d uid %.8s", o.value, o.version, o.uid)
}

func (e event) String() string { return fmt.Sprintf("%s %s %v", e.kind, e.name, e.object) }

func (r request) String() string {
	if r.name == "" {
		return fmt.Sprintf("%s %s", r.verb, r.group.name)
	}
	text := fmt.Sprintf("%s %s", r.verb, r.name)
	if r.value != "" {
		text += fmt.Sprintf(" %q", r.value)
	}
	if r.ifVersion != 0 {
		text += fmt.Sprintf(" if version %d", r.ifVersion)
	}
	if r.ifUID != "" {
		text += fmt.Sprintf(" if uid %.8s", r.ifUID)
	}
	return text
}

func (o operation) result() string {
	r := o.response
	switch {
	case r.status == unsent:
		return "not sent: " + r.detail
	case r.status == unknown:
		return "unknown: " + r.detail
	case !o.succeeded():
		return strings.TrimSpace(fmt.Sprintf("%d %.100s", r.status, r.detail))
	case o.verb == remove:
		return fmt.Sprintf("%d uid %.8s", r.status, r.uid)
	case o.name == "":
		return fmt.Sprintf("%d version %d %v", r.status, r.version, r.items)
	}
	return fmt.Sprintf("%d %v", r.status, r.object)
}

func (o operation) String() string {
	text := fmt.Sprintf("%8.1f..%.1f ms  client %d endpoint %d  %v -> %s",
		o.call.Seconds()*1000, o.done.Seconds()*1000, o.client+1, o.endpoint+1, o.request, o.result())
	if o.response.warned {
		text += " (no quorum)"
	}
	return text
}

func (h history) String() string {
	var text strings.Builder
	for _, o := range h.operations {
		fmt.Fprintln(&text, o)
	}
	for _, s := range h.streams {
		fmt.Fprintf(&text, "watch of endpoint %d from version %d\n", s.endpoint+1, s.from)
		for _, e := range s.events {
			fmt.Fprintf(&text, "  %v\n", e)
		}
	}
	return text.String()
}
