package enroll

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"pando/internal/network/endpoint"
	"pando/internal/network/peer"
	"pando/internal/security/ca"
)

// Local is a member on this machine, as root reaches it.
type Local struct {
	Dir      ca.Dir
	Endpoint string // URL
}

const (
	// A script may ask right after it has started the member. That may take launchPatience to make its
	// directory, and startPatience to listen.
	launchPatience = 2 * time.Second
	startPatience  = 5 * time.Second
	startPause     = 50 * time.Millisecond
)

// FindLocal returns the member of the first data directory that has one. It need not be running.
func FindLocal(dataDirs []string) (*Local, error) {
	for began := time.Now(); ; time.Sleep(startPause) {
		patience := launchPatience
		for _, dataDir := range dataDirs {
			if l, err := ReadLocal(dataDir); l != nil || err != nil {
				return l, err
			}
			if _, missing := os.Stat(string(DirOf(dataDir))); missing == nil {
				patience = startPatience
			}
		}
		if time.Since(began) > patience {
			return nil, fmt.Errorf("no member that was started with --init or --join is in %s: name its directory with --data-dir",
				strings.Join(dataDirs, " or "))
		}
	}
}

// ReadLocal returns the member of a data directory, or nil. It does not wait.
func ReadLocal(dataDir string) (*Local, error) {
	full, err := filepath.Abs(dataDir)
	if err != nil {
		return nil, err
	}
	s, err := readState(DirOf(full))
	switch {
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("%w: run this as the member's user, or as root", err)
	case errors.Is(err, syscall.ENOTDIR):
		return nil, nil
	case err != nil || s.Endpoint == "":
		return nil, err
	}
	return &Local{DirOf(full), s.Endpoint}, nil
}

// Seconds is a TTL as requests have it, rounded up.
func Seconds(ttl time.Duration) int64 { return int64((ttl + time.Second - 1) / time.Second) }

func (l *Local) call(ctx context.Context, method, path string, request, answer any) error {
	config, err := l.TLS()
	if err != nil {
		return err
	}
	client := endpoint.NewClient(endpoint.Options{TLS: config, Timeout: answerTimeout, Direct: true})
	for end := time.Now().Add(startPatience); ; time.Sleep(startPause) {
		err := call(ctx, client, method, l.Endpoint+path, request, answer)
		if _, isAnswer := errors.AsType[*peer.Refusal](err); isAnswer || err == nil {
			return err
		}
		if !errors.Is(err, syscall.ECONNREFUSED) || time.Now().After(end) {
			return fmt.Errorf("the member at %s does not answer; is it running, and does it have a quorum? %w", l.Endpoint, err)
		}
	}
}

// TLS shows root's certificate, and trusts only the cluster's CA.
func (l *Local) TLS() (*tls.Config, error) {
	issuer, err := l.Dir.Certificate(ca.CAPair)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AddCert(issuer)
	return config, endpoint.FollowCertificate(config, l.Dir.CertFile(ca.RootPair), l.Dir.KeyFile(ca.RootPair))
}
