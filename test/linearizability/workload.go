// Chooses a client's next request, from what it has seen of the object.

package main

import (
	"fmt"
	"math/rand/v2"
	"net/http"
)

// memory is what a client has seen of an object.
type memory struct {
	missing           bool
	current, previous object
}

func (m *memory) learn(o operation) {
	seen := o.response.object
	if o.verb == list {
		seen = o.response.items[o.name]
	}
	switch {
	case o.response.status == http.StatusNotFound, o.succeeded() && seen.version == 0:
		m.missing = true
	case o.succeeded() && seen != m.current:
		*m = memory{current: seen, previous: m.current}
	case o.succeeded(), o.response.status == http.StatusConflict:
		m.missing = false
	}
}

// choice is a kind of request, with its weights for an object that was last seen to exist and to be missing. A write
// without a value gets a unique one.
type choice struct {
	existing, missing int
	request           request
}

func (m memory) choices() []choice {
	return []choice{
		{8, 3, request{verb: get}},
		{4, 2, request{verb: list}},
		{1, 10, request{verb: create}},
		{2, 1, request{verb: update}},
		{1, 0, request{verb: update, value: m.previous.value}},
		{4, 1, request{verb: update, ifVersion: m.current.version}},
		{1, 0, request{verb: update, ifVersion: m.current.version, value: m.current.value}},
		{1, 0, request{verb: update, ifVersion: m.previous.version}},
		{3, 1, request{verb: patch}},
		{4, 0, request{verb: patch, value: m.previous.value}},
		{2, 1, request{verb: patch, value: m.current.value}},
		{2, 4, request{verb: apply}},
		{2, 0, request{verb: apply, value: m.previous.value}},
		{1, 1, request{verb: apply, value: m.current.value}},
		{1, 1, request{verb: remove}},
		{1, 0, request{verb: remove, ifVersion: m.current.version}},
		{1, 0, request{verb: remove, ifUID: m.current.uid}},
		{1, 0, request{verb: remove, ifVersion: m.previous.version, ifUID: m.previous.uid}},
	}
}

type workload struct {
	random *rand.Rand
	client int
	values int
}

func (w *workload) next(m memory) request {
	var urn []request
	for _, c := range m.choices() {
		weight := c.existing
		if m.missing {
			weight = c.missing
		}
		for range weight {
			urn = append(urn, c.request)
		}
	}
	q := urn[w.random.IntN(len(urn))]
	if q.value == "" && !q.verb.reads() && q.verb != remove {
		w.values++
		q.value, q.unique = fmt.Sprintf("%d.%d", w.client+1, w.values), true
	}
	return q
}
