// franz-go as an application of lib/applications.py, which describes the input and output: driver BOOTSTRAP application.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func transact(ctx context.Context, client *kgo.Client, record *kgo.Record) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	err := client.ProduceSync(ctx, record).FirstErr()
	return errors.Join(err, client.EndTransaction(ctx, err == nil))
}

func call(ctx context.Context, client *kgo.Client, name string, args []string) error {
	switch name {
	case "send":
		return client.ProduceSync(ctx, &kgo.Record{Topic: args[1], Value: []byte(args[2])}).FirstErr()
	case "transact":
		return transact(ctx, client, &kgo.Record{Topic: args[1], Value: []byte(args[2])})
	case "consume":
		for {
			var rejoins *kgo.ErrGroupSession
			if err := client.PollFetches(ctx).Err(); err != nil && !errors.As(err, &rejoins) {
				return err
			}
		}
	case "create":
		request := kmsg.NewPtrCreateTopicsRequest()
		request.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: args[0], NumPartitions: 2, ReplicationFactor: 1}}
		response, err := request.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(response.Topics[0].ErrorCode)
	case "delete":
		request := kmsg.NewPtrDeleteTopicsRequest()
		request.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: &args[0]}}
		response, err := request.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(response.Topics[0].ErrorCode)
	}
	return fmt.Errorf("no such call: %s", name)
}

func clientFor(bootstrap, name string, args []string) *kgo.Client {
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(bootstrap, ",")...), kgo.AllowAutoTopicCreation()}
	if ca := os.Getenv("APPLICATION_CA_FILE"); ca != "" {
		os.Setenv("SSL_CERT_FILE", ca)
		options = append(options, kgo.DialTLS())
	}
	switch name {
	case "transact":
		options = append(options, kgo.TransactionalID(args[0]))
	case "consume":
		options = append(options, kgo.ConsumerGroup(args[0]), kgo.ConsumeTopics(args[1]))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		log.Fatal(err)
	}
	return client
}

func application(bootstrap string) {
	clients := map[string]*kgo.Client{}
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		words := strings.Fields(in.Text())
		id, name, args := words[0], words[1], words[2:]
		if clients[args[0]] == nil {
			clients[args[0]] = clientFor(bootstrap, name, args)
		}
		go func(client *kgo.Client) {
			if err := call(context.Background(), client, name, args); err != nil {
				fmt.Printf("%s %q\n", id, err)
			} else {
				fmt.Println(id, "ok")
			}
		}(clients[args[0]])
	}
}
