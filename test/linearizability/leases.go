// A leader election on one Lease, with a candidate at each endpoint, and the check that it never has two holders.

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"
)

const (
	leaseDuration   = 2 * time.Second
	renewalsPerTerm = 3
	handoversMin    = 2
)

// term is a time in which a candidate may act as the leader: from the acknowledgement of its write, until the duration has
// passed since it sent that write, or until it begins to release the Lease.
type term struct {
	holder   int
	from, to time.Duration
}

func (t term) String() string {
	return fmt.Sprintf("the candidate at endpoint %d from %v to %v", t.holder+1, t.from, t.to)
}

type lease struct {
	Metadata struct{ ResourceVersion string }
	Spec     struct{ HolderIdentity string }
}

type election struct {
	start time.Time
	mutex sync.Mutex
	terms []term // in the order of their beginnings
}

func (e *election) begin(holder int, sent time.Time) {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	e.terms = append(e.terms, term{holder, time.Since(e.start), sent.Sub(e.start) + leaseDuration})
}

func (e *election) resign(holder int) {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	for i, t := range e.terms {
		if t.holder == holder {
			e.terms[i].to = min(t.to, time.Since(e.start))
		}
	}
}

// progress returns what is lacking: an election that nobody wins has no two holders either.
func (e *election) progress(endpoints int) error {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	holders := slices.CompactFunc(slices.Clone(e.terms), func(a, b term) bool { return a.holder == b.holder })
	if len(holders) == 0 || endpoints > 1 && len(holders) <= handoversMin {
		return fmt.Errorf("the Lease has had %d holders in turn, and %d are required", len(holders), handoversMin+1)
	}
	return nil
}

// checkTerms reports the first two terms of different holders that overlap.
func checkTerms(terms []term) (violations []string) {
	for i, a := range terms {
		for _, b := range terms[i+1:] {
			if a.holder != b.holder && max(a.from, b.from) < min(a.to, b.to) {
				return []string{fmt.Sprintf("The Lease has had two holders:\n  %v\n  %v", a, b)}
			}
		}
	}
	return nil
}

// candidate follows client-go's rule: it takes a Lease that is free, or that it has seen unchanged for its duration.
type candidate struct {
	*connection
	*election
	seen   lease
	seenAt time.Time
}

// exchange returns 0 if there was no definite response.
func (c *candidate) exchange(ctx context.Context, m message) (status int) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	r, err := c.send(ctx, m)
	if err != nil {
		return 0
	}
	defer r.Body.Close()
	var l lease
	if json.NewDecoder(r.Body).Decode(&l) != nil {
		return 0
	}
	if r.StatusCode < http.StatusMultipleChoices && l != c.seen {
		c.seen, c.seenAt = l, time.Now()
	}
	return r.StatusCode
}

func (c *candidate) write(ctx context.Context, holder string) bool {
	m := message{"PUT", "/" + c.run, "application/json", fields{
		"metadata": fields{"name": c.run, "resourceVersion": c.seen.Metadata.ResourceVersion},
		"spec": fields{"holderIdentity": holder, "leaseDurationSeconds": leaseDuration / time.Second,
			"renewTime": time.Now().UTC().Format("2006-01-02T15:04:05.000000Z")},
	}}
	return c.exchange(ctx, m) == http.StatusOK
}

func (c *candidate) acquire(ctx context.Context) bool {
	identity := strconv.Itoa(c.endpoint + 1)
	if c.exchange(ctx, message{method: "GET", path: "/" + c.run}) != http.StatusOK {
		return false
	}
	if holder := c.seen.Spec.HolderIdentity; holder != "" && holder != identity && time.Since(c.seenAt) < leaseDuration {
		return false
	}
	sent := time.Now()
	acquired := c.write(ctx, identity)
	if acquired {
		c.begin(c.endpoint, sent)
	}
	return acquired
}

// compete releases the Lease after some renewals, so that the others race for it. Under faults it also expires.
func (c *candidate) compete(ctx context.Context) {
	for writes := 0; ctx.Err() == nil; time.Sleep(retryPause) {
		if !c.acquire(ctx) {
			continue
		}
		if writes++; writes%(renewalsPerTerm+1) == 0 {
			c.resign(c.endpoint)
			c.write(ctx, "")
			time.Sleep(retryPause)
		}
	}
}

func (e *election) candidate(c *cluster, endpoint int) *candidate {
	connection := c.connect(endpoint)
	connection.collection = fmt.Sprintf("%s/apis/coordination.k8s.io/v1/namespaces/%s/leases", c.endpoints[endpoint], c.namespace)
	return &candidate{connection: connection, election: e}
}

// hold returns when the context ends. A Lease that could not be created shows as a lack of progress.
func (e *election) hold(ctx context.Context, c *cluster) {
	e.candidate(c, 0).exchange(ctx, message{"POST", "", "application/json", fields{"metadata": fields{"name": c.run}}})
	var competing sync.WaitGroup
	for endpoint := range c.endpoints {
		competing.Go(func() { e.candidate(c, endpoint).compete(ctx) })
	}
	competing.Wait()
}
