// Checks each watch against the responses and the other watches. The first violation of each rule is reported.

package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

var watchRules = []func(history, stream) error{
	eventsFollowEachOther, noEventInvented, noVersionMissing, noDeletionMissing, listsAreSnapshots,
}

func checkWatches(h history) (violations []string) {
	if err := versionsFollowTime(h.operations); err != nil {
		violations = append(violations, err.Error())
	}
	for _, rule := range watchRules {
		for _, s := range h.streams {
			if err := rule(h, s); err != nil {
				violations = append(violations, fmt.Sprintf("The watch of endpoint %d %v", s.endpoint+1, err))
				break
			}
		}
	}
	return violations
}

// versionsFollowTime: events are ordered by version, so a change has a higher version than all that any response had
// shown before it was requested, of whichever object.
func versionsFollowTime(operations []operation) error {
	byEnd := slices.SortedFunc(slices.Values(operations), func(a, b operation) int { return cmp.Compare(a.done, b.done) })
	var newest operation
	for _, o := range operations {
		for ; byEnd[0].done < o.call; byEnd = byEnd[1:] {
			if byEnd[0].response.version > newest.response.version {
				newest = byEnd[0]
			}
		}
		if o.unique && o.succeeded() && o.response.version <= newest.response.version {
			return fmt.Errorf("A change has no higher version than an earlier response:\n  %v\n  %v", newest, o)
		}
	}
	return nil
}

// cache is what a client knows from a stream.
type cache map[string]object

func newCache(s stream) cache {
	c := cache{}
	maps.Copy(c, s.initial)
	return c
}

func (c cache) take(e event) {
	if e.kind == deleted {
		delete(c, e.name)
	} else {
		c[e.name] = e.object
	}
}

func (c cache) allows(e event) bool {
	old, exists := c[e.name]
	switch e.kind {
	case added:
		return !exists
	case modified:
		return exists && e.uid == old.uid
	}
	return e.kind == deleted && exists && e.uid == old.uid && e.value == old.value
}

func eventsFollowEachOther(_ history, s stream) error {
	known, previous := newCache(s), s.from
	for _, e := range s.events {
		if e.version <= previous {
			return fmt.Errorf("is out of order: after version %d it sent\n  %v", previous, e)
		}
		if !known.allows(e) {
			return fmt.Errorf("sent an event that cannot follow %v:\n  %v", known[e.name], e)
		}
		known.take(e)
		previous = e.version
	}
	return nil
}

// cause is what an event and the write that has made it have in common.
type cause struct {
	name     string
	deletion bool
	object
}

// causes returns how an acknowledged write would appear, and how one with an unknown outcome would.
func (e event) causes() (acknowledged, uncertain cause) {
	if e.kind == deleted {
		return cause{e.name, true, object{uid: e.uid}}, cause{e.name, true, object{}}
	}
	return cause{e.name, false, e.object}, cause{e.name, false, object{value: e.value}}
}

// noEventInvented: each event has a write of its own. A merged write that loses, also a delete, may only renew the version.
func noEventInvented(h history, s stream) error {
	writes, merges, known := map[cause]int{}, map[string]int{}, newCache(s)
	for _, o := range h.operations {
		if o.replayed {
			merges[o.name]++
		}
		if o.uncertain() {
			writes[cause{o.name, o.verb == remove, object{value: o.value}}]++
		} else if o.succeeded() && !o.verb.reads() {
			writes[cause{o.name, o.verb == remove, o.response.object}]++
		}
	}
	for _, e := range s.events {
		switch acknowledged, uncertain := e.causes(); {
		case writes[acknowledged] > 0:
		case writes[uncertain] > 0:
			writes[uncertain]--
		case e.kind == modified && e.value == known[e.name].value && merges[e.name] > 0:
			merges[e.name]--
		default:
			return fmt.Errorf("sent an event that no write explains:\n  %v", e)
		}
		known.take(e)
	}
	return nil
}

// noVersionMissing: the stream has every version in its range that a response or another watch has shown.
func noVersionMissing(h history, s stream) error {
	sent := map[cause]bool{}
	for _, e := range s.events {
		sent[cause{e.name, e.kind == deleted, e.object}] = true
	}
	lacks := func(c cause) bool { return c.version > s.from && c.version <= s.until() && !sent[c] }
	for _, o := range h.operations {
		if o.verb != list && lacks(cause{o.name, false, o.response.object}) {
			return fmt.Errorf("lacks the version of\n  %v", o)
		}
	}
	for _, other := range h.streams {
		for _, e := range other.events {
			if lacks(cause{e.name, e.kind == deleted, e.object}) {
				return fmt.Errorf("lacks an event of endpoint %d:\n  %v", other.endpoint+1, e)
			}
		}
	}
	return nil
}

// noDeletionMissing: the response to a delete has no version, so only the end of a stream shows that one is missing.
func noDeletionMissing(h history, s stream) error {
	if !s.complete {
		return nil
	}
	known := newCache(s)
	for _, e := range s.events {
		known.take(e)
	}
	for _, o := range h.operations {
		if last, exists := known[o.name]; exists && o.verb == remove && o.succeeded() && last.uid == o.response.uid {
			return fmt.Errorf("lacks the deletion by\n  %v", o)
		}
	}
	return nil
}

// listsAreSnapshots: a list shows all its objects as they were at the list's version.
func listsAreSnapshots(h history, s stream) error {
	lists := slices.DeleteFunc(slices.Clone(h.operations), func(o operation) bool {
		return o.verb != list || !o.succeeded() || o.response.version < s.from || o.response.version > s.until()
	})
	slices.SortFunc(lists, func(a, b operation) int { return cmp.Compare(a.response.version, b.response.version) })
	known, events := newCache(s), s.events
	for _, o := range lists {
		for ; len(events) > 0 && events[0].version <= o.response.version; events = events[1:] {
			known.take(events[0])
		}
		for _, name := range o.group.objects {
			if o.response.items[name] != known[name] {
				return fmt.Errorf("has %s as %v at the version of\n  %v", name, known[name], o)
			}
		}
	}
	return nil
}
