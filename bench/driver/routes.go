// Routing by key for dynamodb.go, as docs/internals/routing.md specifies it. The table has a string as its partition key, and is never replaced.
package main

import (
	"encoding/binary"
	"encoding/json"
	"math/bits"
	"net/http"
	"sort"
	"strconv"
	"sync"
	"sync/atomic"
)

const routeHeader = "x-flotilla-route:"

type route struct {
	// Both are inclusive.
	first, last uint64
	version     string
	// The leader comes first.
	nodes []*node
}

type router struct {
	byName map[string]*node
	turn   uint32
	lock   sync.RWMutex
	// In the order of their hashes.
	routes []route
}

// newRouter finds the names of the nodes at the first of them.
func newRouter(nodes []*node) *router {
	response, err := http.Get("http://" + nodes[0].address + "/_flotilla/nodes")
	must(err)
	defer response.Body.Close()
	var list struct {
		Nodes []struct{ Name, Address string }
	}
	must(json.NewDecoder(response.Body).Decode(&list))
	byName := map[string]*node{}
	for _, listed := range list.Nodes {
		for _, one := range nodes {
			if one.address == listed.Address {
				byName[listed.Name] = one
			}
		}
	}
	return &router{byName: byName}
}

// choose returns the node for a key and the version of its route. Without a route, it returns the fallback.
func (r *router) choose(key string, needsLeader bool, fallback *node) (*node, string) {
	hash := uint64(murmur3([]byte(key), 0x9747b28c))<<32 | uint64(murmur3([]byte(key), 0x5bd1e995))
	r.lock.RLock()
	defer r.lock.RUnlock()
	at := sort.Search(len(r.routes), func(i int) bool { return r.routes[i].last >= hash })
	if at == len(r.routes) || r.routes[at].first > hash {
		return fallback, "none"
	}
	found := r.routes[at]
	if needsLeader {
		return found.nodes[0], found.version
	}
	return found.nodes[int(atomic.AddUint32(&r.turn, 1))%len(found.nodes)], found.version
}

func (r *router) learn(text []byte) {
	var hint struct {
		Routes []struct {
			Version string
			Nodes   []string
			Ranges  [][2]string
		}
	}
	must(json.Unmarshal(text, &hint))
	r.lock.Lock()
	defer r.lock.Unlock()
	for _, hinted := range hint.Routes {
		var nodes []*node
		for _, name := range hinted.Nodes {
			nodes = append(nodes, r.byName[name])
		}
		for _, bounds := range hinted.Ranges {
			first, _ := strconv.ParseUint(bounds[0], 16, 64)
			// The empty end of the last range is read as 0, which wraps around to the highest hash.
			end, _ := strconv.ParseUint(bounds[1], 16, 64)
			kept := []route{{first, end - 1, hinted.Version, nodes}}
			for _, known := range r.routes {
				if known.last < first || known.first > end-1 {
					kept = append(kept, known)
				}
			}
			r.routes = kept
		}
	}
	sort.Slice(r.routes, func(i, j int) bool { return r.routes[i].first < r.routes[j].first })
}

func murmur3(data []byte, seed uint32) uint32 {
	scrambled := func(block uint32) uint32 { return bits.RotateLeft32(block*0xcc9e2d51, 15) * 0x1b873593 }
	h, rest := seed, data
	for ; len(rest) >= 4; rest = rest[4:] {
		h = bits.RotateLeft32(h^scrambled(binary.LittleEndian.Uint32(rest)), 13)*5 + 0xe6546b64
	}
	var tail [4]byte
	copy(tail[:], rest)
	h ^= scrambled(binary.LittleEndian.Uint32(tail[:])) ^ uint32(len(data))
	h = (h ^ h>>16) * 0x85ebca6b
	h = (h ^ h>>13) * 0xc2b2ae35
	return h ^ h>>16
}
