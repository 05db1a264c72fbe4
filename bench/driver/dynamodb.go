// The DynamoDB API, with plain sockets and the headers of an SDK. Responses are checked, but not decoded.
package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"
)

var (
	head    = flag.String("head", "", "the headers, with the gaps that load/sdk-request.ts describes")
	routing = flag.String("route", "none", "none, or where consistent reads are routed: leader or replicas")
	values  = flag.Int("values", 0, "if above 0, items have the attributes a, b and c, with this many different values")
	inPairs = flag.Bool("transact", false, "a put is a transaction that puts another item, too")
)

const (
	throttledPause = 100 * time.Millisecond
	// The default of maxSockets in the SDK for JavaScript.
	sdkSocketsMax = 50
)

var (
	contentLength = []byte("content-length:")
	// Each attribute of an item, and the key of a page's end, has this text once.
	attribute = []byte(`{"S":"`)
	pageEnd   = []byte(`"LastEvaluatedKey":{"pk":{"S":"`)
)

// A node has a fixed number of connections, and further requests wait for one, as in the agent of an SDK. They are used in turn, so that
// the first requests open all of them.
type node struct {
	address string
	// A connection that is not open yet is nil.
	idle chan *connection
}

type connection struct {
	socket net.Conn
	reader *bufio.Reader
}

func newNode(address string, connections int) *node {
	n := &node{address, make(chan *connection, connections)}
	for i := 0; i < connections; i++ {
		n.idle <- nil
	}
	return n
}

func (n *node) take() (*connection, error) {
	if c := <-n.idle; c != nil {
		return c, nil
	}
	socket, err := net.Dial("tcp", n.address)
	if err != nil {
		n.idle <- nil
		return nil, err
	}
	return &connection{socket, bufio.NewReader(socket)}, nil
}

// connectionsPerNode is enough for the clients that stay with a node. Routed requests come to a node unevenly, and get what an SDK allows.
func connectionsPerNode(nodes int) int {
	share := (*clients + nodes - 1) / nodes
	if *routing == "none" || share > sdkSocketsMax {
		return share
	}
	if *clients < sdkSocketsMax {
		return *clients
	}
	return sdkSocketsMax
}

type dynamodb struct {
	// The node of the requests that are not routed.
	home   *node
	router *router
	head   []string
	source *source
	// These buffers are used again by each request.
	body, request, response []byte
}

func connect() func(int, *source) store {
	var nodes []*node
	for _, address := range endpoints() {
		nodes = append(nodes, newNode(address, connectionsPerNode(len(endpoints()))))
	}
	var routes *router
	if *routing != "none" {
		routes = newRouter(nodes)
	}
	parts := strings.Split(*head, "|")
	return func(i int, source *source) store {
		return &dynamodb{home: nodes[i%len(nodes)], router: routes, head: parts, source: source}
	}
}

func (d *dynamodb) add(parts ...string) {
	for _, part := range parts {
		d.body = append(d.body, part...)
	}
}

func (d *dynamodb) addItem(key string) {
	d.add(`"Item":{"pk":{"S":"`, key, `"}`)
	for _, name := range fields {
		d.add(`,"`, name, `":{"S":"`, d.source.value(), `"}`)
	}
	for _, name := range indexed() {
		d.add(`,"`, name, `":{"S":"value-`, strconv.Itoa(1+d.source.Intn(*values)), `"}`)
	}
	d.add(`}`)
}

// indexed returns the attributes that items have for global indexes.
func indexed() []string {
	if *values == 0 {
		return nil
	}
	return []string{"a", "b", "c"}
}

// call sends the body that was added, and leaves that of the response in d.response. A request without a key is not routed.
func (d *dynamodb) call(operation, key string, needsLeader bool) error {
	to, version := d.home, ""
	if d.router != nil && key != "" {
		to, version = d.router.choose(key, needsLeader, d.home)
	}
	id := d.source.uuid()
	r := append(append(d.request[:0], d.head[0]...), operation...)
	if version != "" {
		r = append(append(r, "\r\n"+routeHeader+" "...), version...)
	}
	r = strconv.AppendInt(append(r, d.head[1]...), int64(len(d.body)), 10)
	r = append(append(r, d.head[2]...), id[:]...)
	r = append(append(r, d.head[3]...), id[:8]...)
	r = append(append(r, d.head[4]...), id[:8]...)
	d.request = append(append(r, d.head[5]...), d.body...)
	d.body, d.response = d.body[:0], d.response[:0]
	c, err := to.take()
	if err != nil {
		return err
	}
	isSuccess, err := d.exchange(c)
	if err != nil {
		c.socket.Close()
		to.idle <- nil
		return err
	}
	to.idle <- c
	if !isSuccess {
		return fmt.Errorf("%s failed: %s", operation, d.response)
	}
	return nil
}

func (d *dynamodb) exchange(c *connection) (isSuccess bool, err error) {
	if _, err := c.socket.Write(d.request); err != nil {
		return false, err
	}
	line, err := c.reader.ReadSlice('\n')
	isSuccess = bytes.HasPrefix(line, []byte("HTTP/1.1 200 "))
	length := -1
	for err == nil && len(line) > len("\r\n") {
		if name := len(contentLength); len(line) > name && bytes.EqualFold(line[:name], contentLength) {
			length, _ = strconv.Atoi(string(bytes.TrimSpace(line[name:])))
		} else if bytes.HasPrefix(line, []byte(routeHeader)) {
			d.router.learn(line[len(routeHeader):])
		}
		line, err = c.reader.ReadSlice('\n')
	}
	if err != nil {
		return false, err
	}
	if length < 0 {
		return false, fmt.Errorf("a response has no length")
	}
	if cap(d.response) < length {
		d.response = make([]byte, 2*length)
	}
	d.response = d.response[:length]
	_, err = io.ReadFull(c.reader, d.response)
	return isSuccess, err
}

// items counts the items in the response, and fails unless all of them are whole.
func (d *dynamodb) items(otherAttributes int) (int, error) {
	attributes := bytes.Count(d.response, attribute) - otherAttributes
	each := 1 + len(fields) + len(indexed())
	count := attributes / each
	if attributes%each != 0 || len(d.response) < count*len(fields)*fieldBytes {
		return 0, fmt.Errorf("an item is incomplete: %.200s", d.response)
	}
	return count, nil
}

func (d *dynamodb) read(key string, isConsistent bool) error {
	d.add(`{"TableName":"`, *table, `","Key":{"pk":{"S":"`, key, `"}},"ConsistentRead":`, strconv.FormatBool(isConsistent), `}`)
	if err := d.call("GetItem", key, isConsistent && *routing == "leader"); err != nil {
		return err
	}
	found, err := d.items(0)
	if err == nil && (found != 1 || !bytes.Contains(d.response, []byte(key))) {
		return fmt.Errorf("%s is missing", key)
	}
	return err
}

func (d *dynamodb) transact(key string) error {
	other := key
	for other == key {
		other = keyOf(d.source.Int63n(*records))
	}
	token := d.source.uuid()
	d.add(`{"ClientRequestToken":"`, string(token[:]), `","TransactItems":[{"Put":{"TableName":"`, *table, `",`)
	d.addItem(key)
	d.add(`}},{"Put":{"TableName":"`, *table, `",`)
	d.addItem(other)
	d.add(`}}]}`)
	return d.call("TransactWriteItems", key, true)
}

func (d *dynamodb) put(key string) error {
	if *inPairs && *records > 1 {
		return d.transact(key)
	}
	d.add(`{"TableName":"`, *table, `",`)
	d.addItem(key)
	d.add(`}`)
	return d.call("PutItem", key, true)
}

func (d *dynamodb) update(key string, field int) error {
	d.add(`{"TableName":"`, *table, `","Key":{"pk":{"S":"`, key, `"}},"UpdateExpression":"SET `, fields[field], ` = :v",`)
	d.add(`"ExpressionAttributeValues":{":v":{"S":"`, d.source.value(), `"}}}`)
	return d.call("UpdateItem", key, true)
}

// Only the fill writes batches. It repeats one until all of it is accepted.
func (d *dynamodb) insert(keys []string) error {
	if !*isFill {
		return d.put(keys[0])
	}
	for ; ; time.Sleep(throttledPause) {
		separator := `{"RequestItems":{"` + *table + `":[`
		for _, key := range keys {
			d.add(separator, `{"PutRequest":{`)
			d.addItem(key)
			d.add(`}}`)
			separator = ","
		}
		d.add(`]}}`)
		if err := d.call("BatchWriteItem", "", false); err != nil {
			if bytes.Contains(d.response, []byte("ThrottlingException")) {
				continue
			}
			return err
		}
		var result struct{ UnprocessedItems map[string]json.RawMessage }
		if err := json.Unmarshal(d.response, &result); err != nil || len(result.UnprocessedItems) == 0 {
			return err
		}
	}
}

// A page may end early, for example with its shard. The scan then goes on with another request.
func (d *dynamodb) scan(key string, count int) (int, error) {
	for found := 0; ; {
		d.add(`{"TableName":"`, *table, `","ExclusiveStartKey":{"pk":{"S":"`, key, `"}},"Limit":`, strconv.Itoa(count-found))
		d.add(`,"ConsistentRead":true}`)
		if err := d.call("Scan", "", false); err != nil {
			return found, err
		}
		at := bytes.LastIndex(d.response, pageEnd)
		if at < 0 {
			more, err := d.items(0)
			return found + more, err
		}
		more, err := d.items(1)
		if found += more; err != nil || found >= count {
			return found, err
		}
		rest := d.response[at+len(pageEnd):]
		key = string(rest[:bytes.IndexByte(rest, '"')])
	}
}
