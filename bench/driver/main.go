// The driver loads one system and prints one line, with the latencies in milliseconds of the operations that succeeded:
//
//	RESULT {"requests":…,"seconds":…,"p50":…,"p99":…,"errors":…,"inserted":…}
//
// It is compiled with one of dynamodb.go, etcd.go and mongodb.go, so that all systems get their operations from the same code.
// A client is a goroutine with one operation in flight. With -fill, the driver writes every record once instead.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

var (
	endpointList = flag.String("endpoints", "", "HOST:PORT,…")
	table        = flag.String("table", "bench", "the name of the table or collection")
	clients      = flag.Int("clients", 64, "operations in flight")
	duration     = flag.Duration("d", 5*time.Second, "the length of the load")
	lead         = flag.Duration("lead", 0, "how long a closed loop runs before it is measured")
	rate         = flag.Float64("rate", 0, "operations a second in an open loop; 0 is a closed loop")
	workName     = flag.String("work", "put", "a name in workloads.go")
	records      = flag.Int64("records", 100000, "how many records there are")
	isYcsb       = flag.Bool("ycsb", false, "the records are those of YCSB")
	size         = flag.Int("size", 256, "bytes of the value of a record that is not one of YCSB")
	isFill       = flag.Bool("fill", false, "write every record once")
)

const (
	fillBatch = 25
	// A system that has not answered so long after the end of a load ends the run.
	responseTimeout = time.Minute
)

// A store is the way of one client to the system. Each method checks the response.
type store interface {
	// read fails unless it finds the whole record.
	read(key string, isConsistent bool) error
	// put replaces a record.
	put(key string) error
	// update gives one field a new value.
	update(key string, field int) error
	// insert writes new records.
	insert(keys []string) error
	// scan reads the records that follow a key, and returns their number. It is below count only at the end of the table.
	scan(key string, count int) (int, error)
}

func endpoints() []string { return strings.Split(*endpointList, ",") }

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "driver:", err)
		os.Exit(1)
	}
}

type client struct {
	store     store
	source    *source
	first     int64
	latencies []float64
	errors    int
	failure   error
}

// together runs work for all clients at the same time.
func together(all []*client, work func(*client)) {
	var group sync.WaitGroup
	for _, one := range all {
		group.Add(1)
		go func(one *client) {
			defer group.Done()
			work(one)
		}(one)
	}
	group.Wait()
}

func fill(all []*client) {
	var next int64
	together(all, func(c *client) {
		for {
			var keys []string
			end := atomic.AddInt64(&next, fillBatch)
			for number := end - fillBatch; number < end && number < *records; number++ {
				keys = append(keys, keyOf(number))
			}
			if keys == nil {
				return
			}
			must(c.store.insert(keys))
		}
	})
}

// operate does one operation, whose latency counts from the time at which it was due.
func (c *client) operate(work *workload, due time.Time) time.Time {
	err := work.next(c.store, c.source)
	now := time.Now()
	if err != nil {
		c.errors++
		c.failure = err
	} else {
		c.latencies = append(c.latencies, now.Sub(due).Seconds()*1e3)
	}
	return now
}

// Operations that end before the start are not counted.
func closedLoop(all []*client, work *workload, start time.Time) {
	end := start.Add(*duration)
	together(all, func(c *client) {
		for now := time.Now(); now.Before(end); {
			if now = c.operate(work, now); now.Before(start) {
				c.latencies, c.errors = c.latencies[:0], 0
			}
		}
	})
}

// In an open loop, operations are due at even intervals, whatever the system does. One that finds no free client waits, and this time is a
// part of its latency, so that a stall counts for all operations that it delays (there is no coordinated omission).
func openLoop(all []*client, work *workload, start time.Time) {
	count := int(*rate * duration.Seconds())
	dues := make(chan time.Time, count)
	go func() {
		for i := 0; i < count; i++ {
			due := start.Add(time.Duration(float64(i) / *rate * float64(time.Second)))
			// The timers of Go may be a millisecond late.
			for early := time.Until(due); early > 0; early = time.Until(due) {
				pause := syscall.NsecToTimespec(int64(early))
				syscall.Nanosleep(&pause, nil)
			}
			dues <- due
		}
		close(dues)
	}()
	together(all, func(c *client) {
		for due := range dues {
			c.operate(work, due)
		}
	})
}

func report(all []*client, seconds float64, inserted int64) {
	var latencies []float64
	var failure error
	errors := 0
	for _, c := range all {
		latencies = append(latencies, c.latencies...)
		errors += c.errors
		if c.failure != nil {
			failure = c.failure
		}
	}
	if len(latencies) == 0 {
		must(fmt.Errorf("no operation succeeded: %v", failure))
	}
	sort.Float64s(latencies)
	rounded := func(value float64) json.Number { return json.Number(fmt.Sprintf("%.3f", value)) }
	percentile := func(share float64) json.Number { return rounded(latencies[int(share*float64(len(latencies)-1))]) }
	result := map[string]interface{}{
		"requests": len(latencies) + errors,
		"seconds":  rounded(seconds),
		"p50":      percentile(.5),
		"p99":      percentile(.99),
		"errors":   errors,
		"inserted": inserted,
	}
	if failure != nil {
		result["failure"] = failure.Error()
	}
	line, err := json.Marshal(result)
	must(err)
	fmt.Printf("RESULT %s\n", line)
}

func main() {
	flag.Parse()
	// The driver shares the processors with the servers, so it trades memory for fewer collections.
	debug.SetGCPercent(800)
	prepareRecords()
	open := connect()
	all := make([]*client, *clients)
	for i := range all {
		source := newSource(i)
		all[i] = &client{store: open(i, source), source: source, first: int64(i) % *records}
	}
	if *isFill {
		fill(all)
		return
	}
	work := newWorkload(*workName)
	time.AfterFunc(*lead+*duration+responseTimeout, func() { must(fmt.Errorf("the system does not answer")) })
	// This finds the routes and opens the connections before the clock starts. With routing, there are more connections than clients.
	for i := 0; i < 2; i++ {
		together(all, func(c *client) { must(c.store.read(keyOf(c.first), true)) })
	}
	start := time.Now().Add(*lead)
	if *rate > 0 {
		openLoop(all, work, start)
	} else {
		closedLoop(all, work, start)
	}
	seconds := time.Since(start).Seconds()
	must(work.checkScans())
	report(all, seconds, work.inserts.acknowledged()-*records)
}
