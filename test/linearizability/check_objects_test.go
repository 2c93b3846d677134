package main

import (
	"strings"
	"testing"
	"time"
)

var testGroup = &group{name: "g", objects: []string{"x", "y"}}

// op returns an operation on the object x. A success shows the UID "u".
func op(q request, status int, value string, version uint64) operation {
	q.group, q.name = testGroup, "x"
	o := operation{request: q, response: response{status: status}}
	if o.succeeded() {
		o.response.object = object{value, version, "u"}
	}
	return o
}

func wrote(v verb, value string, version uint64) operation {
	return op(request{verb: v, value: value}, 200, value, version)
}

func created(value string, version uint64) operation {
	return op(request{verb: create, value: value}, 201, value, version)
}

func swapped(from uint64, value string, version uint64) operation {
	return op(request{verb: update, value: value, ifVersion: from}, 200, value, version)
}

func got(value string, version uint64) operation { return op(request{verb: get}, 200, value, version) }
func removed() operation                         { return op(request{verb: remove}, 200, "", 0) }
func failed(q request, status int) operation     { return op(q, status, "", 0) }
func lost(value string) operation                { return failed(request{verb: patch, value: value}, unknown) }

func listed(version uint64, items map[string]object) operation {
	return operation{
		request:  request{verb: list, group: testGroup},
		response: response{status: 200, object: object{version: version}, items: items},
	}
}

func (o operation) withUID(uid string) operation {
	o.response.uid = uid
	return o
}

// slow makes the operation concurrent with all later ones.
func (o operation) slow() operation {
	o.done = time.Hour
	return o
}

// afterCreation returns the creation of x with the value "a" at version 10, and then these operations, one at a time.
func afterCreation(operations ...operation) []operation {
	operations = append([]operation{created("a", 10)}, operations...)
	for i := range operations {
		operations[i].call = time.Duration(2*i) * time.Millisecond
		operations[i].done += operations[i].call + time.Millisecond
	}
	return operations
}

var linearizable = map[string][]operation{
	"versions with gaps":     {wrote(update, "b", 17), swapped(17, "c", 90), got("c", 90)},
	"restored value":         {wrote(patch, "b", 11), wrote(patch, "a", 12)},
	"no-ops":                 {wrote(patch, "a", 10), wrote(update, "a", 10), swapped(10, "a", 10)},
	"apply takes ownership":  {wrote(apply, "a", 11), wrote(apply, "a", 11), wrote(patch, "b", 12), wrote(apply, "b", 13)},
	"apply creates":          {removed(), op(request{verb: apply, value: "a"}, 201, "a", 12).withUID("v")},
	"concurrent old read":    {wrote(patch, "b", 11).slow(), got("a", 10), got("b", 11)},
	"existing name":          {failed(request{verb: create, value: "b"}, 409)},
	"old version":            {wrote(patch, "b", 11), failed(request{verb: update, value: "c", ifVersion: 10}, 409)},
	"other UID":              {failed(request{verb: remove, ifUID: "v"}, 409)},
	"deleted":                {removed(), failed(request{verb: get}, 404), failed(request{verb: update, ifVersion: 10}, 404), listed(12, nil)},
	"list":                   {listed(15, map[string]object{"x": {"a", 10, "u"}})},
	"unknown, never":         {lost("b"), got("a", 10)},
	"unknown, late":          {lost("b"), got("a", 10), wrote(patch, "c", 11), got("b", 12)},
	"unknown, then conflict": {lost("b"), failed(request{verb: update, value: "c", ifVersion: 10}, 409)},
	"unknown, then no-op":    {lost("b"), wrote(patch, "b", 11), got("b", 11)},
	"unknown deletion":       {failed(request{verb: remove}, unknown), created("b", 12).withUID("v")},
	"unknown read":           {failed(request{verb: get}, unknown)},
}

var notLinearizable = map[string][]operation{
	"stale get":                  {wrote(patch, "b", 11), got("a", 10)},
	"stale list":                 {wrote(patch, "b", 11), listed(10, map[string]object{"x": {"a", 10, "u"}})},
	"list without the object":    {listed(9, nil)},
	"list with a deleted object": {removed(), listed(10, map[string]object{"x": {"a", 10, "u"}})},
	"read goes back":             {wrote(patch, "b", 11).slow(), got("b", 11), got("a", 10)},
	"dropped restoring patch":    {wrote(patch, "b", 11), wrote(patch, "a", 10)},
	"false 404":                  {failed(request{verb: get}, 404)},
	"false 409 of an update":     {failed(request{verb: update, value: "b", ifVersion: 10}, 409)},
	"false 409 of a create":      {removed(), failed(request{verb: create, value: "b"}, 409)},
	"409 without a precondition": {wrote(patch, "b", 11).slow(), failed(request{verb: patch, value: "c"}, 409)},
	"403":                        {failed(request{verb: get}, 403)},
	"two swaps":                  {swapped(10, "b", 11).slow(), swapped(10, "c", 12)},
	"two creations":              {created("b", 11)},
	"two deletions":              {removed().slow(), removed()},
	"ignored precondition":       {op(request{verb: remove, ifVersion: 9}, 200, "", 0)},
	"deletion of another UID":    {removed().withUID("v")},
	"changed UID":                {wrote(patch, "b", 11).withUID("v")},
	"renumbered write":           {got("a", 12)},
	"no-op with a new version":   {wrote(patch, "a", 11)},
	"change without a version":   {wrote(patch, "b", 10)},
	"lower version after delete": {removed(), created("b", 9)},
	"unknown, twice":             {lost("b"), got("b", 11), wrote(patch, "c", 12), got("b", 13)},
	"unknown, undone":            {lost("b"), got("b", 11), got("a", 10)},
	"unknown, before its call":   {got("b", 11), lost("b")},
	"unknown, without its check": {failed(request{verb: update, value: "b", ifVersion: 9}, unknown), got("b", 11)},
	"unsent write":               {failed(request{verb: patch, value: "b"}, unsent), got("b", 11)},
}

func counterexamplesOf(t *testing.T, operations ...operation) []string {
	counterexamples, err := checkObjects(byObject(afterCreation(operations...)))
	if err != nil {
		t.Fatal(err)
	}
	return counterexamples
}

func TestLinearizableHistoriesAreAccepted(t *testing.T) {
	for name, operations := range linearizable {
		if found := counterexamplesOf(t, operations...); len(found) != 0 {
			t.Errorf("%s: %s", name, found)
		}
	}
}

func TestOtherHistoriesAreRejected(t *testing.T) {
	for name, operations := range notLinearizable {
		if found := counterexamplesOf(t, operations...); len(found) != 1 {
			t.Errorf("%s: %d counterexamples", name, len(found))
		}
	}
}

func TestCounterexampleEndsAtTheFirstImpossibleResponse(t *testing.T) {
	text := counterexamplesOf(t, wrote(patch, "b", 11), got("a", 10), wrote(patch, "c", 12))[0]
	if !strings.Contains(text, `is then "b" version 11`) || !strings.HasSuffix(text, `get x -> 200 "a" version 10 uid u`) {
		t.Error(text)
	}
}
