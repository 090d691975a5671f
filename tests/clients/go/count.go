// "count": 0, 1, 2 ... in each partition, and how far it is, in one transaction (cases/exactly_once.py).
//
// franz-go commits offsets in a transaction only as a member of a group, so the numbers are copied from a topic that has them.
package main

import (
	"context"
	"log"
	"math/rand"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type count struct {
	common
	Source, Topic, Group, Name string
	Partitions                 int
	Upto                       int64
}

func init() {
	register("count", func(ctx context.Context, c count) (reply, error) {
		random := rand.New(rand.NewSource(1))
		for restarts := 0; ; restarts++ {
			err := c.once(ctx, random)
			if err == nil || ctx.Err() != nil {
				return reply{"restarts": restarts}, err
			}
			log.Print(err)
		}
	})
}

func (c count) done(client *kgo.Client) bool {
	at := client.CommittedOffsets()[c.Source]
	for p := range int32(c.Partitions) {
		if at[p].Offset < c.Upto {
			return false
		}
	}
	return true
}

func (c count) once(ctx context.Context, random *rand.Rand) error {
	session, err := kgo.NewGroupTransactSession(c.options(
		kgo.TransactionalID(c.Name),
		kgo.ConsumerGroup(c.Group),
		kgo.ConsumeTopics(c.Source),
		kgo.SessionTimeout(6*time.Second),
		kgo.HeartbeatInterval(time.Second),
		kgo.TransactionTimeout(10*time.Second),
		kgo.FetchMaxWait(100*time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		return err
	}
	defer session.Close()
	for ctx.Err() == nil && !c.done(session.Client()) {
		short, cancel := context.WithTimeout(ctx, time.Second)
		records := session.PollRecords(short, 1+random.Intn(24)).Records()
		cancel()
		if err := session.Begin(); err != nil {
			return err
		}
		for i, r := range records {
			records[i] = &kgo.Record{Topic: c.Topic, Partition: r.Partition, Value: r.Value}
		}
		commit := session.ProduceSync(ctx, records...).FirstErr() == nil && random.Intn(4) > 0
		if _, err := session.End(ctx, kgo.TransactionEndTry(commit)); err != nil {
			return err
		}
	}
	return ctx.Err()
}
