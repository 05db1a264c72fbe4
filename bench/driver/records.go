package main

import (
	"math/rand"
	"strconv"
	"strings"
	"time"
)

const (
	ycsbFields     = 10
	ycsbFieldBytes = 100
	idLength       = 36
	hexDigits      = "0123456789abcdef"
	letters        = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
	// The values of YCSB are cut from this many random letters, which is more than the window of any compression.
	noiseBytes = 4 << 20
)

var (
	// The names of the fields of a record, without its key.
	fields     []string
	fieldBytes int
	noise      string
	filler     string
)

func prepareRecords() {
	if !*isYcsb {
		fields, fieldBytes, filler = []string{"v"}, *size, strings.Repeat("x", *size)
		return
	}
	fieldBytes = ycsbFieldBytes
	for i := 0; i < ycsbFields; i++ {
		fields = append(fields, "field"+strconv.Itoa(i))
	}
	random := make([]byte, noiseBytes)
	rand.New(rand.NewSource(time.Now().UnixNano())).Read(random)
	for i, value := range random {
		random[i] = letters[int(value)%len(letters)]
	}
	noise = string(random)
}

// keyOf names a record. As in YCSB, the order of the keys is not that of the inserts.
func keyOf(number int64) string {
	if *isYcsb {
		return "user" + strconv.FormatInt(fnv(number), 10)
	}
	return "key-" + strconv.FormatInt(number, 10)
}

// fnv is the 64-bit FNV-1a hash of the bytes of a number, without its sign.
func fnv(number int64) int64 {
	hash := uint64(0xcbf29ce484222325)
	for i := 0; i < 8; i++ {
		hash = (hash ^ uint64(byte(number>>(8*i)))) * 0x100000001b3
	}
	if int64(hash) < 0 {
		return -int64(hash)
	}
	return int64(hash)
}

// A source makes the random choices and values of one client.
type source struct{ *rand.Rand }

func newSource(client int) *source {
	return &source{rand.New(&splitMix{uint64(time.Now().UnixNano())*0x100000001b3 + uint64(client)<<48})}
}

// splitMix is SplitMix64. Go's own generator has only 2^31 seeds, so that two clients of a long run could send the same invocation ids.
type splitMix struct{ state uint64 }

func (s *splitMix) Seed(seed int64) { s.state = uint64(seed) }
func (s *splitMix) Int63() int64    { return int64(s.Uint64() >> 1) }
func (s *splitMix) Uint64() uint64 {
	s.state += 0x9e3779b97f4a7c15
	z := (s.state ^ s.state>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// uuid returns random digits in the form of a UUID.
func (s *source) uuid() (id [idLength]byte) {
	var bits uint64
	digits := 0
	for i := range id {
		if i == 8 || i == 13 || i == 18 || i == 23 {
			id[i] = '-'
			continue
		}
		if digits%16 == 0 {
			bits = s.Uint64()
		}
		id[i] = hexDigits[bits&15]
		bits >>= 4
		digits++
	}
	return id
}

// value returns a new value for a field. Outside YCSB it begins with a random id, so that each put changes its item.
func (s *source) value() string {
	if *isYcsb {
		from := s.Intn(noiseBytes - fieldBytes)
		return noise[from : from+fieldBytes]
	}
	id := s.uuid()
	return (string(id[:]) + filler)[:fieldBytes]
}
