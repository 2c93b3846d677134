// Requests for ConfigMaps over HTTP/1.1, and the meaning of their responses.

package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

const (
	runLabel   = "history"
	groupLabel = "group"
)

// cluster is where requests go, and as whom.
type cluster struct {
	endpoints []string
	namespace string
	tls       *tls.Config
	token     string
	timeout   time.Duration
	run       string // a label that keeps this run's objects apart from those of earlier ones
	warnings  warnings
}

// connection is one client's connection to an endpoint. It is kept alive, and made again when it breaks.
type connection struct {
	*cluster
	endpoint   int
	collection string
	transport  *http.Transport
}

func (c *cluster) connect(endpoint int) *connection {
	collection := fmt.Sprintf("%s/api/v1/namespaces/%s/configmaps", c.endpoints[endpoint], c.namespace)
	return &connection{c, endpoint, collection, &http.Transport{TLSClientConfig: c.tls.Clone(), DisableCompression: true}}
}

type fields = map[string]any

// document has the fields that are read from a ConfigMap, a list or a Status.
type document struct {
	Metadata struct {
		Name            string
		UID             string
		ResourceVersion uint64 `json:",string"`
	}
	Data    struct{ Value string }
	Items   []document
	Details struct{ UID string }
	Message string
	Code    int
}

func (d document) object() object {
	return object{d.Data.Value, d.Metadata.ResourceVersion, d.Metadata.UID}
}

func (q request) preconditions() fields {
	result := fields{}
	if q.ifVersion != 0 {
		result["resourceVersion"] = strconv.FormatUint(q.ifVersion, 10)
	}
	if q.ifUID != "" {
		result["uid"] = q.ifUID
	}
	return result
}

func (c *connection) configMap(q request) fields {
	metadata := q.preconditions()
	metadata["name"] = c.run + "-" + q.name
	metadata["labels"] = fields{runLabel: c.run, groupLabel: q.group.name}
	return fields{"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": fields{"value": q.value}}
}

// path returns an object's path in the collection.
func (c *connection) path(q request) string { return "/" + c.run + "-" + q.name }

// selector returns the query for the objects of a group, or with nil for those of the whole run.
func (c *connection) selector(g *group) string {
	query := "?labelSelector=" + runLabel + "%3D" + c.run
	if g != nil {
		query += "," + groupLabel + "%3D" + g.name
	}
	return query
}

type message struct {
	method, path, contentType string
	body                      fields
}

func (c *connection) encode(q request) message {
	const plain = "application/json"
	switch q.verb {
	case create:
		return message{"POST", "", plain, c.configMap(q)}
	case update:
		return message{"PUT", c.path(q), plain, c.configMap(q)}
	case patch:
		return message{"PATCH", c.path(q), "application/merge-patch+json", fields{"data": fields{"value": q.value}}}
	case apply:
		return message{"PATCH", c.path(q) + "?fieldManager=applier&force=true", "application/apply-patch+yaml", c.configMap(q)}
	case remove:
		return message{"DELETE", c.path(q), plain, fields{"apiVersion": "v1", "kind": "DeleteOptions", "preconditions": q.preconditions()}}
	case list:
		return message{method: "GET", path: c.selector(q.group)}
	}
	return message{method: "GET", path: c.path(q)}
}

func (c *connection) send(ctx context.Context, m message) (*http.Response, error) {
	var body []byte
	if m.body != nil {
		body, _ = json.Marshal(m.body) // it has only strings and maps
	}
	r, err := http.NewRequestWithContext(ctx, m.method, c.collection+m.path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if m.body != nil {
		r.Header.Set("Content-Type", m.contentType)
	}
	if c.token != "" {
		r.Header.Set("Authorization", "Bearer "+c.token)
	}
	answer, err := c.transport.RoundTrip(r)
	if err == nil {
		c.warnings.observe(c.endpoint, m, answer)
	}
	return answer, err
}

// do makes the request once. Go's transport repeats only a GET, or a request of which it has written nothing.
func (c *connection) do(q request) response {
	var connected atomic.Bool
	ctx, cancel := context.WithTimeout(context.Background(), c.timeout)
	defer cancel()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	r, err := c.send(ctx, c.encode(q))
	if err != nil && !connected.Load() {
		return response{status: unsent, detail: err.Error()}
	}
	if err != nil {
		return response{status: unknown, lost: true, detail: err.Error()}
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return response{status: unknown, warned: hasWarning(r), detail: err.Error()}
	}
	result := c.decode(q.verb, r.StatusCode, body)
	result.warned = hasWarning(r)
	return result
}

// decode leaves a body that it cannot read to the model, which rejects a success without an object.
func (c *connection) decode(v verb, status int, body []byte) response {
	var d document
	if err := json.Unmarshal(body, &d); err != nil {
		d = document{Message: string(body)}
	}
	switch {
	case status >= http.StatusInternalServerError || status == http.StatusTooManyRequests:
		return response{status: unknown, detail: fmt.Sprintf("%d %s", status, d.Message)}
	case status >= http.StatusMultipleChoices:
		return response{status: status, detail: d.Message}
	case v == remove:
		return response{status: status, object: object{uid: d.Details.UID}}
	case v == list:
		items := map[string]object{}
		for _, item := range d.Items {
			items[c.name(item)] = item.object()
		}
		return response{status: status, object: d.object(), items: items}
	}
	return response{status: status, object: d.object()}
}

// name returns the name by which the history knows an object: without the prefix of the run.
func (c *connection) name(d document) string { return strings.TrimPrefix(d.Metadata.Name, c.run+"-") }
