package main

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// statusAt returns how a patch through that server is recorded.
func statusAt(server *httptest.Server, timeout time.Duration) int {
	c := cluster{endpoints: []string{server.URL}, timeout: timeout}
	return c.connect(0).do(request{verb: patch, name: "x"}).status
}

func TestOnlyRefusalsAndSuccessesAreDefinite(t *testing.T) {
	for status, wanted := range map[int]int{200: 200, 404: 404, 409: 409, 429: unknown, 500: unknown, 503: unknown} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		if got := statusAt(server, time.Minute); got != wanted {
			t.Errorf("%d is recorded as %d", status, got)
		}
		server.Close()
	}
}

func TestBrokenConnectionIsUnknownAndNoConnectionIsUnsent(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer server.Close()
	if got := statusAt(server, time.Minute); got != unknown {
		t.Errorf("a broken connection is recorded as %d", got)
	}
	if got := statusAt(server, 0); got != unsent {
		t.Errorf("a request without a connection is recorded as %d", got)
	}
}
