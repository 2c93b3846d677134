package main

import "testing"

func TestWritesOfAMinorityMayTakeEffectLate(t *testing.T) {
	late := swapped(9, "m", 50).tentative()
	for name, c := range map[string]struct {
		operations []operation
		accepted   bool
	}{
		"never":              {[]operation{late, got("a", 10)}, true},
		"later":              {[]operation{late, wrote(patch, "b", 11), got("m", 60)}, true},
		"written again":      {[]operation{late, got("a", 60), failed(request{verb: update, ifVersion: 10}, 409)}, true},
		"its stale read":     {[]operation{wrote(patch, "b", 11), got("a", 10).tentative()}, true},
		"twice":              {[]operation{late, got("m", 60), wrote(patch, "b", 61), got("m", 62)}, false},
		"refused":            {[]operation{failed(request{verb: create, value: "m"}, 409).tentative(), got("m", 60)}, false},
		"another stale read": {[]operation{late, wrote(patch, "b", 11), got("a", 10)}, false},
		"a lost write":       {[]operation{late, wrote(patch, "b", 11), got("a", 60)}, false},
		"two swaps":          {[]operation{late, swapped(10, "b", 11).slow(), swapped(10, "c", 12)}, false},
	} {
		if found := counterexamplesOf(t, c.operations...); (len(found) == 0) != c.accepted {
			t.Errorf("%s: %s", name, found)
		}
	}
}
