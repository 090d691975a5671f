// Sarama as an application of lib/applications.py, which describes the input and output: driver BOOTSTRAP application.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"

	"github.com/IBM/sarama"
)

var (
	producersByName sync.Map
	sharedAdmin     = sync.OnceValue(func() sarama.ClusterAdmin { return must(sarama.NewClusterAdmin(brokers, config())) })
)

// `name` is a mode or a transactional id.
func producerNamed(name string) (sarama.SyncProducer, error) {
	if p, found := producersByName.Load(name); found {
		return p.(sarama.SyncProducer), nil
	}
	c := config()
	if name == "defaults" {
		c = defaults()
	} else if name != "idempotent" {
		c.Producer.Transaction.ID = name
	}
	p, err := sarama.NewSyncProducer(brokers, c)
	if err == nil {
		producersByName.Store(name, p)
	}
	return p, err
}

func produce(name, topic, value string, groups []string) error {
	p, err := producerNamed(name)
	if err == nil && p.IsTransactional() {
		err = p.BeginTxn()
	}
	if err != nil {
		return err
	}
	_, _, err = p.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(value)})
	if !p.IsTransactional() {
		return err
	}
	if err == nil && len(groups) > 0 {
		offset := must(strconv.ParseInt(value, 10, 64))
		err = p.AddOffsetsToTxn(map[string][]*sarama.PartitionOffsetMetadata{topic: {{Offset: offset}}}, groups[0])
	}
	if err == nil {
		err = p.CommitTxn()
	}
	if err != nil {
		return errors.Join(err, p.AbortTxn())
	}
	return nil
}

type committer struct{ reader }

func (*committer) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		session.MarkMessage(message, "")
	}
	return nil
}

func call(name string, args []string) error {
	switch name {
	case "send", "transact":
		return produce(args[0], args[1], args[2], args[3:])
	case "consume":
		group, err := sarama.NewConsumerGroup(brokers, args[0], config())
		for err == nil || errors.Is(err, sarama.ErrConsumerCoordinatorNotAvailable) { // Consume retries that for only 8 s
			err = group.Consume(context.Background(), args[1:], &committer{})
		}
		return err
	case "create":
		return sharedAdmin().CreateTopic(args[0], &sarama.TopicDetail{NumPartitions: 2, ReplicationFactor: 1}, false)
	case "delete":
		return sharedAdmin().DeleteTopic(args[0])
	}
	return fmt.Errorf("no such call: %s", name)
}

func application() {
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		words := strings.Fields(in.Text())
		go func() {
			if err := call(words[1], words[2:]); err != nil {
				fmt.Printf("%s %q\n", words[0], err)
			} else {
				fmt.Println(words[0], "ok")
			}
		}()
	}
}
