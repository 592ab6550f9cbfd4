package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"

	"pando/internal/network/urls"
)

const snapshotPath = "/v2/snapshot"

// Snapshot is a consistent state of a whole cluster, as the bytes of a .snap file: all keys, hidden ones too, users, roles and
// the hashes of passwords.
type Snapshot struct {
	io.ReadCloser
	Size  int64
	Index uint64 // the etcd index of that state
}

// Snapshot asks the first endpoint that answers. Pando has it, etcd has not. The caller closes it, and verifies what it got:
// a connection that breaks shows as an error of Read.
func (c *Client) Snapshot(ctx context.Context) (*Snapshot, error) {
	// A million keys take seconds to be measured, in which the server says nothing.
	resp, err := c.do(ctx, request{method: http.MethodGet, path: snapshotPath, watch: true})
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusNotFound {
		return nil, errors.Join(errors.New("client: "+urls.WithoutPassword(resp.endpoint)+" is not Pando, or is too old: it has no /v2/snapshot"), resp.Close())
	}
	if !succeeded(resp.StatusCode) {
		return nil, readError(resp)
	}
	index, _ := strconv.ParseUint(resp.Header.Get("X-Etcd-Index"), 10, 64) // 0: an unknown one
	return &Snapshot{ReadCloser: resp, Size: resp.ContentLength, Index: index}, nil
}
