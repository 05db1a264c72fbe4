// The DynamoDB API, with a socket for each client and the headers of an SDK. Responses are checked, but not decoded.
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

var head = flag.String("head", "", "the headers, with the gaps that load/sdk-request.ts describes")

const throttledPause = 100 * time.Millisecond

var (
	contentLength = []byte("content-length:")
	// Each attribute of an item, and the key of a page's end, has this text once.
	attribute = []byte(`{"S":"`)
	pageEnd   = []byte(`"LastEvaluatedKey":{"pk":{"S":"`)
)

type dynamodb struct {
	endpoint string
	head     []string
	source   *source
	socket   net.Conn
	reader   *bufio.Reader
	// These buffers are used again by each request.
	body, request, response []byte
}

func connect() func(int, *source) store {
	list, parts := endpoints(), strings.Split(*head, "|")
	return func(i int, source *source) store {
		return &dynamodb{endpoint: list[i%len(list)], head: parts, source: source}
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
	d.add(`}`)
}

// call sends the body that was added, and leaves that of the response in d.response.
func (d *dynamodb) call(operation string) error {
	id := d.source.uuid()
	r := append(append(d.request[:0], d.head[0]...), operation...)
	r = strconv.AppendInt(append(r, d.head[1]...), int64(len(d.body)), 10)
	r = append(append(r, d.head[2]...), id[:]...)
	r = append(append(r, d.head[3]...), id[:8]...)
	r = append(append(r, d.head[4]...), id[:8]...)
	d.request = append(append(r, d.head[5]...), d.body...)
	d.body, d.response = d.body[:0], d.response[:0]
	if d.socket == nil {
		socket, err := net.Dial("tcp", d.endpoint)
		if err != nil {
			return err
		}
		d.socket, d.reader = socket, bufio.NewReader(socket)
	}
	isSuccess, err := d.exchange()
	if err != nil {
		d.socket.Close()
		d.socket = nil
	} else if !isSuccess {
		return fmt.Errorf("%s failed: %s", operation, d.response)
	}
	return err
}

func (d *dynamodb) exchange() (isSuccess bool, err error) {
	if _, err := d.socket.Write(d.request); err != nil {
		return false, err
	}
	line, err := d.reader.ReadSlice('\n')
	isSuccess = bytes.HasPrefix(line, []byte("HTTP/1.1 200 "))
	length := -1
	for err == nil && len(line) > len("\r\n") {
		if name := len(contentLength); len(line) > name && bytes.EqualFold(line[:name], contentLength) {
			length, _ = strconv.Atoi(string(bytes.TrimSpace(line[name:])))
		}
		line, err = d.reader.ReadSlice('\n')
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
	_, err = io.ReadFull(d.reader, d.response)
	return isSuccess, err
}

// items counts the items in the response, and fails unless all of them are whole.
func (d *dynamodb) items(otherAttributes int) (int, error) {
	attributes := bytes.Count(d.response, attribute) - otherAttributes
	count := attributes / (1 + len(fields))
	if attributes%(1+len(fields)) != 0 || len(d.response) < count*len(fields)*fieldBytes {
		return 0, fmt.Errorf("an item is incomplete: %.200s", d.response)
	}
	return count, nil
}

func (d *dynamodb) read(key string, isConsistent bool) error {
	d.add(`{"TableName":"`, *table, `","Key":{"pk":{"S":"`, key, `"}},"ConsistentRead":`, strconv.FormatBool(isConsistent), `}`)
	if err := d.call("GetItem"); err != nil {
		return err
	}
	found, err := d.items(0)
	if err == nil && (found != 1 || !bytes.Contains(d.response, []byte(key))) {
		return fmt.Errorf("%s is missing", key)
	}
	return err
}

func (d *dynamodb) put(key string) error {
	d.add(`{"TableName":"`, *table, `",`)
	d.addItem(key)
	d.add(`}`)
	return d.call("PutItem")
}

func (d *dynamodb) update(key string, field int) error {
	d.add(`{"TableName":"`, *table, `","Key":{"pk":{"S":"`, key, `"}},"UpdateExpression":"SET `, fields[field], ` = :v",`)
	d.add(`"ExpressionAttributeValues":{":v":{"S":"`, d.source.value(), `"}}}`)
	return d.call("UpdateItem")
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
		if err := d.call("BatchWriteItem"); err != nil {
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
		if err := d.call("Scan"); err != nil {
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
