package main

import (
	"strings"
	"testing"
)

func ev(kind eventType, value string, version uint64) event {
	return event{kind, "x", object{value, version, "u"}}
}

var (
	addedA    = ev(added, "a", 10)
	modifiedB = ev(modified, "b", 12)
	modifiedC = ev(modified, "c", 14)
	deletedC  = ev(deleted, "c", 16)
)

func watched(events ...event) stream { return stream{from: 5, events: events} }

func (s stream) completed() stream {
	s.complete = true
	return s
}

// expectViolation: an empty text expects none.
func expectViolation(t *testing.T, text string, operations []operation, streams ...stream) {
	t.Helper()
	found := strings.Join(checkWatches(history{operations: operations, streams: streams}), "\n")
	if !strings.Contains(found, text) || text == "" && found != "" {
		t.Errorf("wanted %q, got %q", text, found)
	}
}

func TestWatchesOfAcknowledgedWrites(t *testing.T) {
	writes := afterCreation(wrote(patch, "b", 12), wrote(patch, "c", 14), removed())
	whole := watched(addedA, modifiedB, modifiedC, deletedC).completed()
	relisted := stream{from: 13, initial: map[string]object{"x": modifiedB.object}, events: []event{modifiedC, deletedC}}
	expectViolation(t, "", writes, whole, watched(addedA), relisted)
	expectViolation(t, "out of order", writes, watched(addedA, modifiedC, modifiedB))
	expectViolation(t, "out of order", writes, watched(addedA, modifiedB, modifiedB))
	expectViolation(t, "cannot follow", writes, watched(addedA, ev(added, "b", 12)))
	expectViolation(t, "cannot follow", writes, watched(addedA, modifiedB, modifiedC, ev(deleted, "b", 16)))
	expectViolation(t, "no write explains", writes, watched(addedA, ev(modified, "b", 11)))
	expectViolation(t, "lacks the version", writes, watched(addedA, modifiedC))
	expectViolation(t, "lacks the deletion", writes, watched(addedA, modifiedB, modifiedC).completed())
	expectViolation(t, "lacks an event", writes, whole, watched(addedA, modifiedB, modifiedC, ev(deleted, "c", 17)))
}

func TestWatchesOfUnknownOutcomes(t *testing.T) {
	writes := afterCreation(lost("b"), wrote(patch, "c", 14))
	expectViolation(t, "", writes, watched(addedA, modifiedB, modifiedC))
	expectViolation(t, "", writes, watched(addedA, modifiedC))
	expectViolation(t, "lacks an event", writes, watched(addedA, modifiedB, modifiedC), watched(addedA, modifiedC))
	expectViolation(t, "no write explains", writes, watched(addedA, modifiedB, modifiedC, ev(modified, "b", 15)))
	expectViolation(t, "no write explains", writes, watched(addedA, modifiedC, deletedC))
}

func TestListShowsTheStateAtItsVersion(t *testing.T) {
	items, s := map[string]object{"x": addedA.object}, watched(addedA, modifiedB)
	expectViolation(t, "", afterCreation(wrote(patch, "b", 12).slow(), listed(11, items)), s)
	expectViolation(t, "at the version of", afterCreation(wrote(patch, "b", 12).slow(), listed(12, items)), s)
}

func TestVersionsOfDifferentObjectsFollowTime(t *testing.T) {
	other := created("b", 11)
	other.name, other.unique = "y", true
	expectViolation(t, "", afterCreation(wrote(patch, "b", 12).slow(), other))
	expectViolation(t, "no higher version", afterCreation(wrote(patch, "b", 12), other))
}
