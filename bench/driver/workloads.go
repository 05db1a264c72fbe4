package main

import (
	"fmt"
	"math"
	"sync"
	"sync/atomic"
)

// A mix has the shares of the operations, which add up to 1, and says how their records are chosen.
type mix struct {
	read, put, update, insert, scan, readModifyWrite float64
	isEventual                                       bool
	choose                                           func(*workload, *source) int64
}

// The mixes of ../harness/work.ts. Those of YCSB are its core workloads (Cooper et al., "Benchmarking Cloud Serving Systems with YCSB", 2010).
var mixes = map[string]mix{
	"put":     {put: 1, choose: uniform},
	"get":     {read: 1, choose: uniform},
	"get-any": {read: 1, isEventual: true, choose: uniform},
	"mix":     {read: .5, put: .5, choose: uniform},
	"ycsb-a":  {read: .5, update: .5, choose: scrambled},
	"ycsb-b":  {read: .95, update: .05, choose: scrambled},
	"ycsb-c":  {read: 1, choose: scrambled},
	"ycsb-d":  {read: .95, insert: .05, choose: latest},
	"ycsb-e":  {scan: .95, insert: .05, choose: scrambled},
	"ycsb-f":  {read: .5, readModifyWrite: .5, choose: scrambled},
}

const (
	scanMax = 100
	// YCSB draws a rank among ten billion and hashes it to a record. It has the zeta of that many ranks as a constant.
	scrambledRanks = 1e10
	scrambledZeta  = 26.46902820178302
	theta          = 0.99
)

type workload struct {
	mix
	popular, recent zipfian
	inserts         inserts
	// The numbers of records that scans have asked for and have got.
	wanted, scanned int64
}

func newWorkload(name string) *workload {
	chosen, isKnown := mixes[name]
	if !isKnown {
		must(fmt.Errorf("there is no workload %s", name))
	}
	work := &workload{
		mix:     chosen,
		popular: newZipfian(scrambledRanks, scrambledZeta),
		inserts: inserts{begun: *records, complete: *records, early: map[int64]bool{}},
	}
	// This takes time for each record, and a load of puts may have a billion keys.
	if chosen.insert > 0 {
		work.recent = newZipfian(float64(*records), zeta(*records))
	}
	return work
}

func uniform(_ *workload, s *source) int64   { return s.Int63n(*records) }
func scrambled(w *workload, s *source) int64 { return fnv(w.popular.rank(s)) % *records }
func latest(w *workload, s *source) int64    { return w.inserts.acknowledged() - 1 - w.recent.rank(s) }

// next chooses an operation and carries it out.
func (w *workload) next(to store, s *source) error {
	key := keyOf(w.choose(w, s))
	left := s.Float64()
	is := func(share float64) bool {
		left -= share
		return left < 0
	}
	switch {
	case is(w.put):
		return to.put(key)
	case is(w.update):
		return to.update(key, s.Intn(len(fields)))
	case is(w.insert):
		number := w.inserts.begin()
		defer w.inserts.end(number)
		return to.insert([]string{keyOf(number)})
	case is(w.scan):
		count := 1 + s.Intn(scanMax)
		found, err := to.scan(key, count)
		atomic.AddInt64(&w.wanted, int64(count))
		atomic.AddInt64(&w.scanned, int64(found))
		return err
	case is(w.readModifyWrite):
		if err := to.read(key, true); err != nil {
			return err
		}
		return to.update(key, s.Intn(len(fields)))
	default:
		return to.read(key, !w.isEventual)
	}
}

// checkScans fails if scans were short more often than the end of the table explains.
func (w *workload) checkScans() error {
	if *records >= 10*scanMax && w.wanted >= 100*scanMax && float64(w.scanned) < 0.85*float64(w.wanted) {
		return fmt.Errorf("scans returned %d of %d records", w.scanned, w.wanted)
	}
	return nil
}

// inserts numbers the new records. Reads choose only among those before the first insert that is still in flight.
type inserts struct {
	begun, complete int64
	lock            sync.Mutex
	// The inserts that have ended before an earlier one.
	early map[int64]bool
}

func (i *inserts) begin() int64        { return atomic.AddInt64(&i.begun, 1) - 1 }
func (i *inserts) acknowledged() int64 { return atomic.LoadInt64(&i.complete) }

func (i *inserts) end(number int64) {
	i.lock.Lock()
	defer i.lock.Unlock()
	i.early[number] = true
	for i.early[i.complete] {
		delete(i.early, i.complete)
		atomic.AddInt64(&i.complete, 1)
	}
}

// zipfian draws ranks from 0 by the method of Gray et al., "Quickly Generating Billion-Record Synthetic Databases", 1994.
type zipfian struct{ ranks, zeta, zetaOfTwo, eta float64 }

func newZipfian(ranks, zetaOfAll float64) zipfian {
	eta := (1 - math.Pow(2/ranks, 1-theta)) / (1 - zeta(2)/zetaOfAll)
	return zipfian{ranks, zetaOfAll, zeta(2), eta}
}

func zeta(ranks int64) (sum float64) {
	for i := int64(1); i <= ranks; i++ {
		sum += math.Pow(float64(i), -theta)
	}
	return sum
}

func (z zipfian) rank(s *source) int64 {
	u := s.Float64()
	if u*z.zeta < 1 {
		return 0
	}
	if u*z.zeta < z.zetaOfTwo {
		return 1
	}
	return int64(math.Min(z.ranks-1, z.ranks*math.Pow(z.eta*u-z.eta+1, 1/(1-theta))))
}
