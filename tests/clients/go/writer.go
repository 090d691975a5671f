// franz-go as a writer of lib/writers.py, which describes the input and output: driver BOOTSTRAP.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Idempotence is the default, and has no option that turns it on.
var modes = map[string][]kgo.Opt{
	"acks0": {kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite()},
	"acks1": {kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()},
}

func write(bootstrap string) {
	producers := map[string]*kgo.Client{}
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		words := strings.Fields(in.Text())
		mode := words[0]
		if producers[mode] == nil {
			options := append(modes[mode], kgo.SeedBrokers(strings.Split(bootstrap, ",")...), kgo.ClientID(mode+"-app"))
			client, err := kgo.NewClient(options...)
			if err != nil {
				log.Fatal(err)
			}
			producers[mode] = client
		}
		for _, key := range words[1:] {
			record := &kgo.Record{Topic: "franz-go." + mode, Key: []byte(key), Value: []byte(key)}
			producers[mode].Produce(context.Background(), record, func(_ *kgo.Record, err error) {
				if err != nil {
					fmt.Printf("%s %s %q\n", mode, key, err)
				} else {
					fmt.Println(mode, key, "ok")
				}
			})
		}
	}
}
