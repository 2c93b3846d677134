package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func (o operation) warned() operation {
	o.response.warned = true
	return o
}

func TestOnlyTheWarningAboutTheQuorumIsRecorded(t *testing.T) {
	const other, quorum = `299 - "unknown field"`, `299 - "node3 reaches 1 of 3 nodes and has no quorum: changes are not final"`
	for _, status := range []int{200, 404, 409, 503} {
		for wanted, texts := range map[bool][]string{false: {other}, true: {other, quorum}} {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header()["Warning"] = texts
				w.WriteHeader(status)
			}))
			c := cluster{endpoints: []string{"", server.URL}, timeout: time.Minute}
			r := c.connect(1).do(request{verb: get, name: "x"})
			found := strings.Join(checkWarnings(history{warnings: c.warnings.first}), "")
			if r.warned != wanted || r.lost || c.warnings.cutOff(1) != wanted || strings.Contains(found, "Endpoint 2") != wanted {
				t.Errorf("%d with %v is recorded as %+v, and reported as %q", status, texts, r, found)
			}
			server.Close()
		}
	}
}

func TestWritesWithTheWarningMayBeMergedLater(t *testing.T) {
	late := swapped(9, "m", 50).warned()
	unavailable := failed(request{verb: update, value: "m", ifVersion: 9}, unknown)
	timedOut := unavailable
	timedOut.response.lost = true
	for name, c := range map[string]struct {
		operations []operation
		accepted   bool
	}{
		"never":                {[]operation{late, got("a", 10)}, true},
		"later":                {[]operation{late, wrote(patch, "b", 11), got("m", 60)}, true},
		"written again":        {[]operation{late, got("a", 60), failed(request{verb: update, ifVersion: 10}, 409)}, true},
		"its stale read":       {[]operation{wrote(patch, "b", 11), got("a", 10).warned()}, true},
		"its false 404":        {[]operation{failed(request{verb: patch, value: "m"}, 404).warned()}, true},
		"a second creation":    {[]operation{created("m", 50).warned(), got("m", 60)}, true},
		"created again":        {[]operation{removed(), created("m", 50).warned(), got("m", 60).withUID("v")}, true},
		"deleted":              {[]operation{removed().warned(), wrote(patch, "b", 11), failed(request{verb: get}, 404)}, true},
		"a lost response":      {[]operation{timedOut, got("m", 60)}, true},
		"503 with the warning": {[]operation{unavailable.warned(), got("m", 60)}, true},
		"503 without it":       {[]operation{unavailable, got("m", 60)}, false},
		"twice":                {[]operation{late, got("m", 60), wrote(patch, "b", 61), got("m", 62)}, false},
		"refused":              {[]operation{failed(request{verb: create, value: "m"}, 409).warned(), got("m", 60)}, false},
		"resurrected":          {[]operation{late, removed(), got("m", 60)}, false},
		"renumbered before":    {[]operation{got("a", 60), late}, false},
		"renumbered by a read": {[]operation{got("a", 10).warned(), got("a", 60)}, false},
		"another stale read":   {[]operation{late, wrote(patch, "b", 11), got("a", 10)}, false},
		"a lost write":         {[]operation{late, wrote(patch, "b", 11), got("a", 60)}, false},
		"two swaps":            {[]operation{late, swapped(10, "b", 11).slow(), swapped(10, "c", 12)}, false},
	} {
		if found := counterexamplesOf(t, history{operations: c.operations}.inPartition().operations...); (len(found) == 0) != c.accepted {
			t.Errorf("%s: %s", name, found)
		}
	}
}

func TestWarningExcusesNothingOutsideOfAPartition(t *testing.T) {
	if len(counterexamplesOf(t, wrote(patch, "b", 11), got("a", 10).warned())) == 0 {
		t.Error("a stale read is accepted")
	}
}

func TestWatchesWithAQuorumAreCheckedInAPartition(t *testing.T) {
	expect := func(text string, s stream) {
		t.Helper()
		operations := afterCreation(wrote(patch, "m", 11).warned(), wrote(patch, "b", 12))
		h := history{operations: operations, streams: []stream{s}, warnings: map[int]string{1: warningText}}.inPartition()
		expectViolation(t, text, h.operations, h.streams...)
	}
	expect("", watched(addedA, modifiedB))
	expect("", watched(addedA, modifiedB, ev(modified, "m", 20)))
	expect("", watched(addedA, modifiedB, ev(modified, "b", 20)))
	expect("no write explains", watched(addedA, modifiedB, ev(modified, "b", 20), ev(modified, "b", 21)))
	expect("no write explains", watched(addedA, modifiedB, ev(modified, "a", 20)))
	expect("lacks the version", watched(addedA, ev(modified, "m", 20)))
	expect("", stream{endpoint: 1, events: []event{addedA, ev(modified, "m", 20)}})
}

func TestOnlyAMergedWriteExplainsARewrite(t *testing.T) {
	s := watched(addedA, ev(modified, "a", 20))
	expectViolation(t, "", afterCreation(removed().warned().inPartition()), s)
	expectViolation(t, "no write explains", afterCreation(got("a", 10).warned().inPartition()), s)
}

func TestPartitionNeedsAWriteWithTheWarning(t *testing.T) {
	counts := newTally(1)
	for _, o := range []operation{wrote(patch, "b", 11), got("b", 11).warned(), failed(request{verb: create}, 409).warned()} {
		counts.addInPartition(o)
	}
	if counts.checkPartition() == nil {
		t.Error("a read or a refusal is enough")
	}
	counts.addInPartition(wrote(patch, "c", 12).warned())
	if counts.checkPartition() != nil || counts.writes[0] != 1 {
		t.Error(counts)
	}
}
