// The command line.

package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"time"
)

type options struct {
	*cluster
	clients                      int
	mode                         warningMode
	duration, patience, interval time.Duration
	faults                       bool
	seed                         uint64
	output, until                string
}

func parseOptions() (options, error) {
	o := options{cluster: &cluster{run: fmt.Sprintf("h%08x", rand.Uint32())}}
	ca := flag.String("ca", "", "the `file` with the certificate that the endpoints are verified by")
	certificate := flag.String("certificate", "", "the `file` with a client certificate and its key")
	token := flag.String("token", "", "the `file` with a bearer token")
	flag.StringVar(&o.namespace, "namespace", "default", "where the ConfigMaps are created; they are not removed")
	flag.IntVar(&o.clients, "clients", 4, "the number of concurrent clients")
	flag.DurationVar(&o.duration, "duration", 5*time.Second, "how long the clients run at least")
	flag.StringVar(&o.until, "until", "", "a `file`: the duration counts from when it exists")
	flag.DurationVar(&o.patience, "patience", time.Minute, "how much longer they may need for enough successes, and the watches for the last event")
	flag.DurationVar(&o.timeout, "timeout", 10*time.Second, "the time after which the outcome of a request is unknown")
	flag.BoolVar(&o.faults, "faults", false, "allow endpoints to be unavailable, and watches to expire")
	mode := flag.String("warnings", string(rejectWarnings), "the `mode` for the warning of a server without a quorum: reject, ignore or merge")
	flag.DurationVar(&o.interval, "interval", 0, "how long a client rests before it turns to another object")
	flag.Uint64Var(&o.seed, "seed", uint64(rand.Uint32()), "the seed of the clients' choices")
	flag.StringVar(&o.output, "output", "", "a `file` for the whole history, as text")
	flag.Parse()
	o.endpoints = flag.Args()
	if len(o.endpoints) == 0 || *ca == "" || (*certificate == "") == (*token == "") {
		return o, errors.New("name the URLs of the endpoints, -ca, and either -certificate or -token; see -help")
	}
	if o.mode = warningMode(*mode); o.mode != rejectWarnings && o.mode != ignoreWarnings && o.mode != mergeWarnings {
		return o, errors.New("-warnings takes reject, ignore or merge")
	}
	return o, errors.Join(o.loadCA(*ca), o.loadIdentity(*certificate, *token))
}

func (c *cluster) loadCA(file string) error {
	c.tls = &tls.Config{RootCAs: x509.NewCertPool()}
	text, err := os.ReadFile(file)
	if err == nil && !c.tls.RootCAs.AppendCertsFromPEM(text) {
		return fmt.Errorf("%s has no certificate", file)
	}
	return err
}

func (c *cluster) loadIdentity(certificate, token string) error {
	if token != "" {
		text, err := os.ReadFile(token)
		c.token = strings.TrimSpace(string(text))
		return err
	}
	pair, err := tls.LoadX509KeyPair(certificate, certificate)
	c.tls.Certificates = []tls.Certificate{pair}
	return err
}
