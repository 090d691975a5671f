// Sarama as a writer of lib/writers.py, which describes the input and output: driver BOOTSTRAP writer.
package main

import (
	"bufio"
	"fmt"
	"os"
	"strings"

	"github.com/IBM/sarama"
)

func newWriter(bootstrap, mode string) sarama.AsyncProducer {
	c := sarama.NewConfig()
	c.ClientID = mode + "-app"
	c.Producer.Return.Successes = true
	switch mode {
	case "acks0":
		c.Producer.RequiredAcks = sarama.NoResponse
	case "acks1":
		c.Producer.RequiredAcks = sarama.WaitForLocal
	case "idempotent":
		c.Producer.Idempotent, c.Producer.RequiredAcks, c.Net.MaxOpenRequests = true, sarama.WaitForAll, 1
	}
	p := must(sarama.NewAsyncProducer(strings.Split(bootstrap, ","), c))
	go func() {
		for {
			select {
			case message := <-p.Successes():
				fmt.Println(mode, message.Key, "ok")
			case failure := <-p.Errors():
				fmt.Printf("%s %s %q\n", mode, failure.Msg.Key, failure.Err)
			}
		}
	}()
	return p
}

func write(bootstrap string) {
	producers := map[string]sarama.AsyncProducer{}
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		words := strings.Fields(in.Text())
		mode := words[0]
		if producers[mode] == nil {
			producers[mode] = newWriter(bootstrap, mode)
		}
		for _, word := range words[1:] {
			key := sarama.StringEncoder(word)
			producers[mode].Input() <- &sarama.ProducerMessage{Topic: "sarama." + mode, Key: key, Value: key}
		}
	}
}
