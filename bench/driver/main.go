// The driver loads one system in turns, and keeps its connections between them. Each line of its input has the length of a turn, such as
// 100ms. When it is ready, and after each turn, it prints a result as one line of JSON.
//
// It is compiled with one of dynamodb.go, etcd.go and mongodb.go, so that all systems get their operations from the same code.
// A client is a goroutine with one operation in flight. With -fill, the driver writes every record once instead.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"os"
	"runtime/debug"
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
	lead         = flag.Duration("lead", 0, "how long a closed loop runs in each turn before it is measured")
	rate         = flag.Float64("rate", 0, "operations a second in an open loop; 0 is a closed loop")
	workName     = flag.String("work", "put", "a name in workloads.go")
	records      = flag.Int64("records", 100000, "how many records there are")
	isYcsb       = flag.Bool("ycsb", false, "the records are those of YCSB")
	size         = flag.Int("size", 256, "bytes of the value of a record that is not one of YCSB")
	isFill       = flag.Bool("fill", false, "write every record once")
)

const (
	fillBatch = 25
	// A system that has not answered so long after the end of a turn ends the run.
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

type result struct {
	// The time until the last response.
	Seconds float64 `json:"seconds"`
	// The latencies of the operations that succeeded, and the errors of the others.
	Microseconds []int64  `json:"microseconds"`
	Failures     []string `json:"failures"`
	// How many records there are now.
	Records int64 `json:"records"`
}

type client struct {
	store        store
	source       *source
	first        int64
	microseconds []int64
	failures     []string
}

func (c *client) forget() { c.microseconds, c.failures = c.microseconds[:0], nil }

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
		c.failures = append(c.failures, err.Error())
	} else {
		c.microseconds = append(c.microseconds, now.Sub(due).Microseconds())
	}
	return now
}

// Operations that end before the start are not counted.
func closedLoop(all []*client, work *workload, start time.Time, length time.Duration) {
	end := start.Add(length)
	together(all, func(c *client) {
		for now := time.Now(); now.Before(end); {
			if now = c.operate(work, now); now.Before(start) {
				c.forget()
			}
		}
	})
}

// In an open loop, operations are due at even intervals, whatever the system does. One that finds no free client waits, and this time is a
// part of its latency, so that a stall counts for all operations that it delays (there is no coordinated omission).
func openLoop(all []*client, work *workload, start time.Time, length time.Duration) {
	count := int(math.Ceil(*rate * length.Seconds()))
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
		// The turn lasts until the next operation would be due.
		time.Sleep(time.Until(start.Add(length)))
		close(dues)
	}()
	together(all, func(c *client) {
		for due := range dues {
			c.operate(work, due)
		}
	})
}

// takeTurn returns its seconds.
func takeTurn(all []*client, work *workload, length time.Duration) float64 {
	watchdog := time.AfterFunc(*lead+length+responseTimeout, giveUp)
	defer watchdog.Stop()
	start := time.Now().Add(*lead)
	if *rate > 0 {
		openLoop(all, work, start, length)
	} else {
		closedLoop(all, work, start, length)
	}
	return time.Since(start).Seconds()
}

func giveUp() { must(fmt.Errorf("the system does not answer")) }

func report(all []*client, work *workload, seconds float64) {
	sum := result{seconds, []int64{}, []string{}, work.inserts.acknowledged()}
	for _, c := range all {
		sum.Microseconds = append(sum.Microseconds, c.microseconds...)
		sum.Failures = append(sum.Failures, c.failures...)
		c.forget()
	}
	must(json.NewEncoder(os.Stdout).Encode(sum))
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
	// This finds the routes and opens the connections before the first turn. With routing, there are more connections than clients.
	// A load that only adds records does not find these, and other errors will show in the turns.
	watchdog := time.AfterFunc(responseTimeout, giveUp)
	for i := 0; i < 2; i++ {
		together(all, func(c *client) { _ = c.store.read(keyOf(c.first), true) })
	}
	watchdog.Stop()
	report(all, work, 0)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		length, err := time.ParseDuration(lines.Text())
		must(err)
		seconds := takeTurn(all, work, length)
		must(work.checkScans())
		report(all, work, seconds)
	}
}
