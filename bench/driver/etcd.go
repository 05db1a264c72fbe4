// etcd, through its own client over gRPC. A record is one key, whose value has all fields.
package main

import (
	"context"
	"flag"
	"fmt"
	"sort"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
)

var connections = flag.Int("connections", 12, "gRPC connections, which the clients share")

type etcd struct {
	client *clientv3.Client
	source *source
	// The keys at the start of the load, in their order, if there are scans.
	sorted []string
}

func connect() func(int, *source) store {
	list := endpoints()
	all := make([]*clientv3.Client, *connections)
	for i := range all {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{list[i%len(list)]}, DialTimeout: 5 * time.Second})
		must(err)
		all[i] = client
	}
	var sorted []string
	if mixes[*workName].scan > 0 {
		for number := int64(0); number < *records; number++ {
			sorted = append(sorted, keyOf(number))
		}
		sort.Strings(sorted)
	}
	return func(i int, source *source) store { return &etcd{all[i%len(all)], source, sorted} }
}

func (e *etcd) record() string {
	var all strings.Builder
	all.Grow(len(fields) * fieldBytes)
	for range fields {
		all.WriteString(e.source.value())
	}
	return all.String()
}

// get returns the number of records that it has found.
func (e *etcd) get(key string, options ...clientv3.OpOption) (int, error) {
	response, err := e.client.Get(context.Background(), key, options...)
	if err != nil {
		return 0, err
	}
	for _, pair := range response.Kvs {
		if len(pair.Value) != len(fields)*fieldBytes {
			return 0, fmt.Errorf("%s has %d bytes", pair.Key, len(pair.Value))
		}
	}
	return len(response.Kvs), nil
}

func (e *etcd) read(key string, isConsistent bool) error {
	var options []clientv3.OpOption
	if !isConsistent {
		options = append(options, clientv3.WithSerializable())
	}
	found, err := e.get(key, options...)
	if err == nil && found != 1 {
		return fmt.Errorf("%s is missing", key)
	}
	return err
}

func (e *etcd) put(key string) error {
	_, err := e.client.Put(context.Background(), key, e.record())
	return err
}

// etcd cannot change a part of a value. An application would read the record and write it back in a transaction. One put costs less.
func (e *etcd) update(key string, _ int) error { return e.put(key) }

func (e *etcd) insert(keys []string) error {
	if len(keys) == 1 {
		return e.put(keys[0])
	}
	var puts []clientv3.Op
	for _, key := range keys {
		puts = append(puts, clientv3.OpPut(key, e.record()))
	}
	_, err := e.client.Txn(context.Background()).Then(puts...).Commit()
	return err
}

// etcd counts all keys of a range, whatever the limit is. The range therefore ends where enough keys are known to lie before.
func (e *etcd) scan(key string, count int) (int, error) {
	end := "\xff"
	if beyond := sort.SearchStrings(e.sorted, key) + 1 + count; beyond < len(e.sorted) {
		end = e.sorted[beyond]
	}
	return e.get(key+"\x00", clientv3.WithRange(end), clientv3.WithLimit(int64(count)))
}
