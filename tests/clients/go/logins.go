// The doors of cases/logins.py.

package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

type door struct {
	common
	Topic, Mechanism, User, Password, Token, Ca, Cert, Key string

	Values  []string
	ByToken bool `json:"by_token"`
	PauseMs int  `json:"pause_ms"`
}

func (d door) secure() (*tls.Config, error) {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	ca, err := os.ReadFile(d.Ca)
	config.RootCAs.AppendCertsFromPEM(ca)
	if err != nil || d.Cert == "" {
		return config, err
	}
	own, err := tls.LoadX509KeyPair(d.Cert, d.Key)
	config.Certificates = []tls.Certificate{own}
	return config, err
}

func (d door) connect() (*kgo.Client, error) {
	options := d.options(kgo.ConsumeTopics(d.Topic), kgo.FetchMaxWait(50*time.Millisecond))
	salted := scram.Auth{User: d.User, Pass: d.Password, IsToken: d.ByToken}
	mechanisms := map[string]sasl.Mechanism{
		"PLAIN":         plain.Auth{User: d.User, Pass: d.Password}.AsMechanism(),
		"SCRAM-SHA-256": salted.AsSha256Mechanism(),
		"SCRAM-SHA-512": salted.AsSha512Mechanism(),
		"OAUTHBEARER":   oauth.Auth{Token: d.Token}.AsMechanism(),
	}
	if d.Mechanism != "" {
		options = append(options, kgo.SASL(mechanisms[d.Mechanism]))
	}
	if d.Ca != "" {
		config, err := d.secure()
		if err != nil {
			return nil, err
		}
		options = append(options, kgo.DialTLSConfig(config))
	}
	return kgo.NewClient(options...)
}

func through(ctx context.Context, d door) (reply, error) {
	var values []string
	client, err := d.connect()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	err = client.Ping(ctx)
	for i := 0; err == nil && i < len(d.Values); i++ {
		err = client.ProduceSync(ctx, &kgo.Record{Topic: d.Topic, Value: []byte(d.Values[i])}).FirstErr()
		time.Sleep(time.Duration(d.PauseMs) * time.Millisecond)
	}
	for err == nil && len(values) < len(d.Values) {
		fetches := client.PollFetches(ctx)
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
		err = fetches.Err()
	}
	return reply{"values": values}, err
}

func init() {
	register("door", through)
}
