// Keeps the clients going while an endpoint stalls. If all of them waited for it, nothing would change meanwhile, and its
// answers could not be stale.

package main

import (
	"sync"
	"time"
)

// A request is overdue after this time. An endpoint with an overdue request gets one new request in each such interval.
const stallAfter = 200 * time.Millisecond

type stalls struct {
	mutex   sync.Mutex
	overdue int
	probed  time.Time
}

// admit returns whether the endpoint takes a request now, and how long its client should wait for the response.
func (s *stalls) admit(now time.Time) (wait time.Duration, admitted bool) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.overdue == 0 {
		return stallAfter, true
	}
	if now.Sub(s.probed) < stallAfter {
		return 0, false
	}
	s.probed = now
	return 0, true
}

func (s *stalls) count(change int) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.overdue += change
}

// run returns the result of perform if it comes in time. Otherwise that goes on in the background.
func (s *stalls) run(background *sync.WaitGroup, wait time.Duration, perform func() operation) (operation, bool) {
	result := make(chan operation, 1)
	go func() { result <- perform() }()
	select {
	case o := <-result:
		return o, true
	case <-time.After(wait):
		s.count(1)
		background.Go(func() {
			<-result
			s.count(-1)
		})
		return operation{}, false
	}
}
