package main

import "testing"

func TestOnlyOverlappingTermsOfDifferentHoldersAreRejected(t *testing.T) {
	for name, c := range map[string]struct {
		terms    []term
		rejected bool
	}{
		"renewal":                     {[]term{{0, 0, 10}, {0, 5, 15}}, false},
		"handover":                    {[]term{{0, 0, 10}, {1, 10, 20}}, false},
		"acknowledged after expiring": {[]term{{0, 0, 10}, {1, 8, 7}}, false},
		"two holders":                 {[]term{{0, 0, 10}, {0, 2, 3}, {1, 9, 20}}, true},
	} {
		if found := checkTerms(c.terms); (found != nil) != c.rejected {
			t.Errorf("%s: %v", name, found)
		}
	}
}

func TestTheLeaseHasToChangeHands(t *testing.T) {
	if (&election{}).progress(1) == nil || (&election{terms: []term{{holder: 0}, {holder: 0}, {holder: 1}}}).progress(2) == nil {
		t.Error("too few handovers are accepted")
	}
	if err := (&election{terms: []term{{holder: 0}, {holder: 1}, {holder: 0}}}).progress(2); err != nil {
		t.Error(err)
	}
}
