// Follows the objects of a run at one endpoint, as an informer does.

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

const (
	markerName = "end"                 // the object that is written after all others
	retryPause = 50 * time.Millisecond // after a request without a definite response
)

type watcher struct {
	*connection
	streams []stream
	open    bool // the last stream can be continued
}

// list begins a stream, if the endpoint responds.
func (w *watcher) list() {
	if r := w.do(request{verb: list}); r.status == http.StatusOK {
		_, complete := r.items[markerName]
		w.streams = append(w.streams, stream{endpoint: w.endpoint, from: r.version, initial: r.items, complete: complete})
		w.open = true
	}
}

func (w *watcher) last() *stream { return &w.streams[len(w.streams)-1] }

// follow returns when the marker has arrived or the context has ended.
func (w *watcher) follow(ctx context.Context) {
	for ; ctx.Err() == nil; time.Sleep(retryPause) {
		if !w.open {
			w.list()
		}
		if w.open && !w.last().complete {
			w.open = w.watch(ctx, w.last()) != http.StatusGone
		}
		if w.open && w.last().complete {
			return
		}
	}
}

// watch continues the stream for as long as one request lasts, and returns the status with which that has ended.
func (w *watcher) watch(ctx context.Context, s *stream) int {
	r, err := w.send(ctx, message{method: "GET", path: fmt.Sprintf("%s&watch=true&resourceVersion=%d", w.selector(nil), s.until())})
	if err != nil {
		return unknown
	}
	defer r.Body.Close()
	for decoder := json.NewDecoder(r.Body); r.StatusCode == http.StatusOK && !s.complete; {
		var e struct {
			Type   eventType
			Object document
		}
		if decoder.Decode(&e) != nil {
			return unknown
		}
		if e.Type == "ERROR" {
			return e.Object.Code
		}
		s.events = append(s.events, event{e.Type, w.name(e.Object), e.Object.object()})
		s.complete = w.name(e.Object) == markerName
	}
	return r.StatusCode
}
