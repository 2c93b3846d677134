package main

import (
	"sync"
	"testing"
	"time"
)

func TestStalledEndpointGetsFewRequestsAndHoldsNoClient(t *testing.T) {
	var s stalls
	var background sync.WaitGroup
	now, resume := time.Now(), make(chan operation)
	expect := func(after, wantedWait time.Duration, wanted bool) {
		t.Helper()
		if wait, admitted := s.admit(now.Add(after)); wait != wantedWait || admitted != wanted {
			t.Errorf("after %v: %v, %v", after, wait, admitted)
		}
	}
	expect(0, stallAfter, true)
	if _, answered := s.run(&background, 0, func() operation { return <-resume }); answered {
		t.Error("a stalled request has a response")
	}
	expect(0, 0, true)
	expect(stallAfter/2, 0, false)
	expect(stallAfter, 0, true)
	close(resume)
	background.Wait()
	expect(stallAfter, stallAfter, true)
}
