// Runs clients and watches against a cluster, and records what they see.

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"
)

// The search takes exponential time in the number of concurrent operations, and a write with an unknown outcome is
// concurrent with all later ones. So the clients regularly go on to a new group of objects. A write counts as uncertain
// from its start, since any number of them could otherwise begin while the servers stall.
const (
	groupSize         = 4
	groupRequestsMax  = 300
	groupUncertainMax = 8 // besides one write of each client
)

// Only so many objects of a group are written through an endpoint that is known to be cut off. The others keep the exact model.
const groupMerged = 2

const untilMax = 5 * time.Minute // the test that should create the file may have failed

type group struct {
	name    string
	objects []string

	requests, uncertain int // under the recorder's mutex
}

func newGroup(number int) *group {
	g := &group{name: fmt.Sprintf("g%03d", number)}
	for i := range groupSize {
		g.objects = append(g.objects, fmt.Sprintf("%s-%c", g.name, 'a'+i))
	}
	return g
}

type recorder struct {
	options
	start    time.Time
	election election
	stalls   []stalls       // by endpoint
	working  sync.WaitGroup // the clients, and their overdue requests

	mutex      sync.Mutex
	waited     time.Duration // for the file of -until
	operations []operation
	tally      *tally
	group      *group
	groups     int
}

// progress returns what has not yet succeeded often enough.
func (r *recorder) progress() error {
	return errors.Join(r.tally.check(r.faults), r.election.progress(len(r.endpoints)))
}

// currentGroup returns nil when the run is over. On a busy machine the run is extended until enough has succeeded.
func (r *recorder) currentGroup() *group {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if _, err := os.Stat(r.until); r.until != "" && err != nil {
		r.waited = min(time.Since(r.start), untilMax)
	}
	if extra := time.Since(r.start) - r.waited - r.duration; extra >= r.patience || extra >= 0 && r.progress() == nil {
		return nil
	}
	if r.group == nil || r.group.requests >= groupRequestsMax || r.group.uncertain >= groupUncertainMax+r.clients {
		r.groups++
		r.group = newGroup(r.groups)
	}
	return r.group
}

// perform makes the operation's request, and records it with its response.
func (r *recorder) perform(c *connection, o operation) operation {
	r.begin(o)
	o.call = time.Since(r.start)
	o.response = c.do(o.request)
	o.done = time.Since(r.start)
	r.add(o)
	return o
}

// attempt is perform for a client. It returns false if the client has no response to go on from. With mergeWarnings, that
// includes one with the warning, whose version and UID could mean something else on the other side.
func (r *recorder) attempt(c *connection, o operation) (operation, bool) {
	if !r.faults {
		o = r.perform(c, o)
	} else {
		s, request := &r.stalls[o.endpoint], o
		wait, ok := s.admit(time.Now())
		if !ok {
			time.Sleep(time.Millisecond) // all endpoints may stall
			return o, false
		}
		if o, ok = s.run(&r.working, wait, func() operation { return r.perform(c, request) }); !ok {
			return o, false
		}
	}
	if !o.definite() {
		time.Sleep(retryPause)
	}
	return o, o.definite() && !(r.mode == mergeWarnings && o.response.warned)
}

func (r *recorder) begin(o operation) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	o.group.requests++
	if !o.verb.reads() {
		o.group.uncertain++
	}
}

func (r *recorder) add(o operation) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if o.verb == list {
		o.name = ""
	}
	r.operations = append(r.operations, o)
	if r.mode == mergeWarnings {
		r.tally.addInPartition(o)
		o = o.inPartition()
	} else {
		r.tally.add(o)
	}
	if !o.verb.reads() && !o.uncertain() {
		o.group.uncertain--
	}
}

// runClient follows each write, and each read that shows a change, at once with a request for the same object through
// another endpoint. A server lags by milliseconds, so a pause would hide that.
func (r *recorder) runClient(client int) {
	w := workload{random: rand.New(rand.NewPCG(r.seed, uint64(client))), client: client}
	var connections []*connection
	for endpoint := range r.endpoints {
		connections = append(connections, r.connect(endpoint))
	}
	memories := map[string]*memory{}
	endpoint := 0
	for g := r.currentGroup(); g != nil; g = r.currentGroup() {
		index := w.random.IntN(groupSize)
		name := g.objects[index]
		if memories[name] == nil {
			memories[name] = &memory{missing: true}
		}
		for again := true; again; {
			before := *memories[name]
			o := operation{request: w.next(before), client: client}
			endpoint = (endpoint + 1 + w.random.IntN(max(len(connections)-1, 1))) % len(connections)
			if r.mode == mergeWarnings && index >= groupMerged && r.warnings.cutOff(endpoint) {
				o.request = request{verb: get}
			}
			o.group, o.name, o.endpoint = g, name, endpoint
			if o, again = r.attempt(connections[endpoint], o); again {
				memories[name].learn(o)
				again = !o.verb.reads() || *memories[name] != before
			}
		}
		time.Sleep(r.interval)
	}
}

// writeMarker tries the endpoints in turn.
func (r *recorder) writeMarker(ctx context.Context) {
	marker := request{verb: apply, group: &group{name: markerName}, name: markerName, value: markerName}
	for attempt := 0; ctx.Err() == nil; attempt++ {
		endpoint := attempt % len(r.endpoints)
		o := r.perform(r.connect(endpoint), operation{request: marker, endpoint: endpoint})
		if o.definite() && !(r.mode == mergeWarnings && o.response.warned) {
			return
		}
		time.Sleep(retryPause)
	}
}

func record(o options) (history, *recorder) {
	r := &recorder{options: o, tally: newTally(len(o.endpoints)), stalls: make([]stalls, len(o.endpoints))}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var watching sync.WaitGroup
	var watchers []*watcher
	for endpoint := range o.endpoints {
		w := &watcher{connection: o.connect(endpoint)}
		w.list()
		watchers = append(watchers, w)
		watching.Go(func() { w.follow(ctx) })
	}
	r.start = time.Now()
	r.election.start = r.start
	electing, endElection := context.WithCancel(ctx)
	watching.Go(func() { r.election.hold(electing, o.cluster) })
	for client := range o.clients {
		r.working.Go(func() { r.runClient(client) })
	}
	r.working.Wait()
	endElection()
	time.AfterFunc(o.patience, cancel)
	r.writeMarker(ctx)
	watching.Wait()

	h := history{operations: r.operations, terms: r.election.terms, warnings: o.warnings.first}
	slices.SortFunc(h.operations, func(a, b operation) int { return cmp.Compare(a.call, b.call) })
	for _, w := range watchers {
		h.streams = append(h.streams, w.streams...)
	}
	return h, r
}
