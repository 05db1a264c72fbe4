// A replica set of MongoDB, through its own driver. Writes wait for the journals of a majority, and consistent reads are linearizable.
package main

import (
	"context"
	"fmt"
	"time"

	"go.mongodb.org/mongo-driver/bson"
	"go.mongodb.org/mongo-driver/mongo"
	"go.mongodb.org/mongo-driver/mongo/options"
	"go.mongodb.org/mongo-driver/mongo/readconcern"
	"go.mongodb.org/mongo-driver/mongo/readpref"
	"go.mongodb.org/mongo-driver/mongo/writeconcern"
)

// As in ../systems/mongodb.ts.
const replicaSet = "bench"

var background = context.Background()

type mongodb struct {
	linearizable, eventual *mongo.Collection
	source                 *source
}

func connect() func(int, *source) store {
	if *isFill {
		initiate()
	}
	durable := writeconcern.New(writeconcern.WMajority(), writeconcern.J(true))
	client, err := mongo.Connect(background, options.Client().
		SetHosts(endpoints()).SetReplicaSet(replicaSet).SetWriteConcern(durable).
		SetMaxPoolSize(uint64(*clients)))
	must(err)
	database := client.Database("bench")
	linearizable := database.Collection(*table, options.Collection().SetReadConcern(readconcern.Linearizable()))
	eventual := database.Collection(*table, options.Collection().SetReadPreference(readpref.Nearest()))
	return func(_ int, source *source) store { return &mongodb{linearizable, eventual, source} }
}

// initiate forms the replica set, and waits until it has a primary and all other members are secondaries.
func initiate() {
	var members bson.A
	for i, host := range endpoints() {
		members = append(members, bson.M{"_id": i, "host": host})
	}
	first, err := mongo.Connect(background, options.Client().SetHosts(endpoints()[:1]).SetDirect(true))
	must(err)
	defer first.Disconnect(background)
	command := func(name string, value interface{}) *mongo.SingleResult {
		return first.Database("admin").RunCommand(background, bson.M{name: value})
	}
	must(command("replSetInitiate", bson.M{"_id": replicaSet, "members": members}).Err())
	for end := time.Now().Add(responseTimeout); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		var status struct {
			Members []struct {
				State string `bson:"stateStr"`
			}
		}
		must(command("replSetGetStatus", 1).Decode(&status))
		states := map[string]int{}
		for _, member := range status.Members {
			states[member.State]++
		}
		if states["PRIMARY"] == 1 && states["SECONDARY"] == len(members)-1 {
			return
		}
		if states["PRIMARY"] == 0 {
			// This saves the election timeout of ten seconds. It fails until the others have the configuration.
			command("replSetStepUp", 1)
		}
	}
	must(fmt.Errorf("the replica set did not form"))
}

func (m *mongodb) document(key string) bson.D {
	document := append(make(bson.D, 0, 1+len(fields)), bson.E{Key: "_id", Value: key})
	for _, name := range fields {
		document = append(document, bson.E{Key: name, Value: m.source.value()})
	}
	return document
}

func byKey(condition interface{}) bson.D { return bson.D{{Key: "_id", Value: condition}} }

// Documents are not decoded, which would cost the driver more than it costs those of the other systems.
func checkWhole(document bson.Raw) error {
	if len(document) < len(fields)*fieldBytes {
		return fmt.Errorf("a document is incomplete: %s", document)
	}
	return nil
}

func checkMatched(result *mongo.UpdateResult, err error) error {
	if err == nil && result.MatchedCount != 1 {
		return mongo.ErrNoDocuments
	}
	return err
}

func (m *mongodb) read(key string, isConsistent bool) error {
	collection := m.eventual
	if isConsistent {
		collection = m.linearizable
	}
	document, err := collection.FindOne(background, byKey(key)).DecodeBytes()
	if err != nil {
		return err
	}
	return checkWhole(document)
}

func (m *mongodb) put(key string) error {
	return checkMatched(m.linearizable.ReplaceOne(background, byKey(key), m.document(key)))
}

func (m *mongodb) update(key string, field int) error {
	change := bson.D{{Key: "$set", Value: bson.D{{Key: fields[field], Value: m.source.value()}}}}
	return checkMatched(m.linearizable.UpdateOne(background, byKey(key), change))
}

func (m *mongodb) insert(keys []string) error {
	var documents []interface{}
	for _, key := range keys {
		documents = append(documents, m.document(key))
	}
	_, err := m.linearizable.InsertMany(background, documents)
	return err
}

// The first batch of a cursor has up to 101 documents, so a scan takes one round trip.
func (m *mongodb) scan(key string, count int) (int, error) {
	after := byKey(bson.D{{Key: "$gt", Value: key}})
	cursor, err := m.linearizable.Find(background, after, options.Find().SetSort(byKey(1)).SetLimit(int64(count)))
	if err != nil {
		return 0, err
	}
	defer cursor.Close(background)
	found := 0
	for ; cursor.Next(background); found++ {
		if err := checkWhole(cursor.Current); err != nil {
			return found, err
		}
	}
	return found, cursor.Err()
}
