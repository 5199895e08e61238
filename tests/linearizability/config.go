package linearizability

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"syscall"
	"time"
)

var md5Pattern = regexp.MustCompile(`[0-9a-f]{32}`)

func md5Of(content string) string { return fmt.Sprintf("%x", md5.Sum([]byte(content))) }

// configProtocol reads at this consistency level. A config is one register, whose value is the content's md5.
func configProtocol(level string) protocol {
	return protocol{
		reads:  []string{"read"},
		writes: []string{"publish", "compare-and-set"},
		connect: func(node int, timeout time.Duration) []connection {
			return []connection{configConnection{node, level, timeout}}
		},
	}
}

type configConnection struct {
	node    int
	level   string
	timeout time.Duration
}

func (c configConnection) execute(op *operation, fresh string, last registers) error {
	ctx, cancel := context.WithTimeout(context.Background(), c.timeout)
	defer cancel()
	request, err := c.request(ctx, op, fresh, last)
	if err != nil {
		return err
	}
	response, err := httpClient.Do(request)
	if errors.Is(err, syscall.ECONNREFUSED) {
		op.outcome = rejected
		return nil
	}
	var body struct{ Content, Code, Why string }
	if err == nil {
		defer response.Body.Close()
		err = json.NewDecoder(response.Body).Decode(&body)
	}
	op.outcome = succeeded
	switch {
	case err != nil || body.Code == "outcome-unknown":
		op.outcome = unknown
	case response.StatusCode == http.StatusServiceUnavailable:
		op.outcome = rejected
	case response.StatusCode == http.StatusNotFound && op.kind == "read":
		op.read = values{0: ""}
	case response.StatusCode == http.StatusOK && op.kind == "read":
		op.read = values{0: md5Of(body.Content)}
	case response.StatusCode == http.StatusOK:
		op.read = op.expected
	case body.Code == "cas-conflict":
		// A conflict is a read: the error names the current md5, unless the config is missing.
		op.kind = "conflict"
		op.read = values{0: md5Pattern.FindString(body.Why)}
		op.written = nil
		if op.read[0] == op.expected[0] {
			return fmt.Errorf("a conflict with the expected content: %s", body.Why)
		}
	default:
		op.outcome = unknown
		return fmt.Errorf("unexpected response %s: %+v", response.Status, body)
	}
	return nil
}

func (c configConnection) request(ctx context.Context, op *operation, fresh string, last registers) (*http.Request, error) {
	url := apiURL(c.node) + "/v1/configs/" + op.object
	if op.kind == "read" {
		return http.NewRequestWithContext(ctx, http.MethodGet, url+"?consistency="+c.level, nil)
	}
	op.written = values{0: md5Of(fresh)}
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, url, strings.NewReader(fresh))
	if err == nil && op.kind == "compare-and-set" {
		op.expected = values{0: cmp.Or(last[0], md5Of("never published"))}
		request.Header.Set("If-Match", `"`+op.expected[0]+`"`)
	}
	return request, err
}
