package natscluster

import (
	"slices"
	"testing"
)

// From each route, two remedies at most avoid the slow server, and none makes it the leader.
func TestRemedies(t *testing.T) {
	servers := []string{"a", "b", "c"}
	others := func(name string) []string {
		return slices.DeleteFunc(slices.Clone(servers), func(s string) bool { return s == name })
	}
	var follow func(slow, own, leader string, before route, remedies int)
	follow = func(slow, own, leader string, before route, remedies int) {
		if own != slow && leader != slow {
			return
		}
		r := route{own: own, leader: leader, followers: others(leader)}
		do := r.remedy(before)
		if remedies == 2 || do.leader == slow {
			t.Fatalf("%s is slow: after %d remedies the route is %+v, and the next remedy %+v", slow, remedies, r, do)
		}
		if do.leader != "" {
			leader = do.leader
		}
		next := []string{own}
		if do.reconnect {
			next = others(own)
		}
		for _, own := range next {
			follow(slow, own, leader, r, remedies+1)
		}
	}
	for _, slow := range servers {
		for _, own := range servers {
			for _, leader := range servers {
				follow(slow, own, leader, route{}, 0)
			}
		}
	}
	if do := (&route{own: "a", leader: "a"}).remedy(route{}); do != (remedy{}) {
		t.Errorf("the only server is slow: %+v, want no remedy", do)
	}
}
