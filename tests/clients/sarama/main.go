// A Sarama program: driver BOOTSTRAP default|newest, the latter for Sarama's newest protocol versions. It creates the topic of that name,
// writes with every codec and in transactions, reads in a consumer group, and prints the values that it read.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/IBM/sarama"
)

const perProducer = 20

var brokers, topic = strings.Split(os.Args[1], ","), os.Args[2]

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func defaults() *sarama.Config {
	c := sarama.NewConfig()
	c.Producer.Return.Successes = true
	if ca := os.Getenv("APPLICATION_CA_FILE"); ca != "" {
		os.Setenv("SSL_CERT_FILE", ca)
		c.Net.TLS.Enable = true
	}
	return c
}

func config() *sarama.Config {
	c := defaults()
	if topic == "newest" {
		c.Version = sarama.MaxVersion
	}
	c.Net.MaxOpenRequests = 1
	c.Producer.Idempotent = true
	c.Producer.RequiredAcks = sarama.WaitForAll
	c.Consumer.IsolationLevel = sarama.ReadCommitted
	c.Consumer.Offsets.Initial = sarama.OffsetOldest
	return c
}

func send(p sarama.SyncProducer, label string) {
	var messages []*sarama.ProducerMessage
	for i := range perProducer {
		messages = append(messages, &sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(fmt.Sprint(label, "-", i))})
	}
	check(p.SendMessages(messages))
}

// reader ends its session after `left` records.
type reader struct {
	left int
	done func()
}

func (*reader) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*reader) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (r *reader) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		fmt.Println(string(message.Value))
		session.MarkMessage(message, "")
		if r.left--; r.left == 0 {
			r.done()
			break
		}
	}
	return nil
}

func consume(count int) {
	group := must(sarama.NewConsumerGroup(brokers, topic, config()))
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	check(group.Consume(ctx, []string{topic}, &reader{count, cancel}))
	check(group.Close())
}

func main() {
	if os.Args[2] == "application" {
		application()
		return
	}
	if os.Args[2] == "writer" {
		write(os.Args[1])
		return
	}
	admin := must(sarama.NewClusterAdmin(brokers, config()))
	check(admin.CreateTopic(topic, &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 1}, false))
	if must(admin.ListTopics())[topic].NumPartitions != 1 {
		log.Panic("the topic is not listed")
	}
	for codec := sarama.CompressionNone; codec <= sarama.CompressionZSTD; codec++ {
		c := config()
		c.Producer.Compression = codec
		p := must(sarama.NewSyncProducer(brokers, c))
		send(p, codec.String())
		check(p.Close())
	}
	c := config()
	c.Producer.Transaction.ID = topic
	p := must(sarama.NewSyncProducer(brokers, c))
	check(p.BeginTxn())
	send(p, "aborted")
	check(p.AbortTxn())
	check(p.BeginTxn())
	send(p, "committed")
	check(p.CommitTxn())
	// The second member resumes at the offset that the first one committed.
	consume(2 * perProducer)
	consume(4 * perProducer)
}
