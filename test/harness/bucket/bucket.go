// Package bucket runs a real S3 server on loopback, behind a proxy that a test can make fail. The
// server is rclone, unless PANDO_TEST_MINIO or PANDO_TEST_SEAWEEDFS names the binary of another one.
package bucket

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"filippo.io/age"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// ID and Secret are the credentials that the server accepts.
const ID, Secret = "testid", "test/secret+0123456789"

const name, prefix = "backups", "pando/"

// Env gives a process those credentials.
var Env = []string{"AWS_ACCESS_KEY_ID=" + ID, "AWS_SECRET_ACCESS_KEY=" + Secret}

// Fault answers a request in the place of the store, which it may call.
type Fault func(w http.ResponseWriter, r *http.Request, store http.Handler)

// Bucket is an empty bucket that ends with its test. Its methods bypass the proxy.
type Bucket struct {
	URL string // for --backup-url, with every=1s
	Key string // for --backup-key

	t      testing.TB
	client *minio.Client
	fault  atomic.Pointer[Fault]
}

// NewKey writes a file as age-keygen does.
func NewKey(t testing.TB) string {
	key, err := age.GenerateHybridIdentity()
	must.Succeed(t, err)
	file := filepath.Join(t.TempDir(), "key")
	must.Succeed(t, os.WriteFile(file, fmt.Appendf(nil, "# public key: %s\n%s\n", key.Recipient(), key), 0o600))
	return file
}

// Start returns when the bucket takes objects.
func Start(t testing.TB) *Bucket {
	address := server.FreeAddr(t)
	server.LaunchCommand(t, "the S3 server", command(t, address))
	client, err := minio.New(address, &minio.Options{Creds: credentials.NewStaticV4(ID, Secret, ""), MaxRetries: 1})
	must.Succeed(t, err)
	b := &Bucket{Key: NewKey(t), t: t, client: client}
	server.Eventually(t, "the bucket", func() error {
		_ = client.MakeBucket(t.Context(), name, minio.MakeBucketOptions{}) // it may exist
		return b.put("probe", []byte("ready"))
	})
	store := &httputil.ReverseProxy{
		Rewrite:      func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", address },
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	}
	b.Fail(nil)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		chunked := strings.HasPrefix(r.Header.Get("X-Amz-Content-Sha256"), "STREAMING")
		if r.Method == http.MethodPut && (chunked || r.Header.Get("Content-Md5") == "") {
			t.Errorf("%s is no plain body with an MD5", r.URL)
		}
		if fault := *b.fault.Load(); fault != nil {
			fault(w, r, store)
		} else {
			store.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(proxy.Close)
	b.URL = "s3://" + name + "/" + prefix + "?every=1s&endpoint=" + proxy.URL
	return b
}

func command(t testing.TB, address string) *exec.Cmd {
	if binary := os.Getenv("PANDO_TEST_MINIO"); binary != "" {
		cmd := exec.Command(binary, "server", "--quiet", "--address="+address, t.TempDir())
		cmd.Env = []string{
			"MINIO_ROOT_USER=" + ID, "MINIO_ROOT_PASSWORD=" + Secret, "MINIO_BROWSER=off", "MINIO_UPDATE=off",
			"HOME=" + t.TempDir(),
		}
		return cmd
	}
	weed := os.Getenv("PANDO_TEST_SEAWEEDFS")
	if weed == "" {
		need.Test(t, need.Rclone())
		return exec.Command("rclone", "serve", "s3", "--config=", "--addr="+address, "--auth-key="+ID+","+Secret, t.TempDir())
	}
	port := func(address string) string {
		_, port, _ := net.SplitHostPort(address)
		return port
	}
	cmd := exec.Command(weed, "server", "-ip=127.0.0.1", "-dir="+t.TempDir(), "-master.volumeSizeLimitMB=64",
		"-volume.max=100", "-s3", "-s3.port.iceberg=0",
		"-s3.port="+port(address), "-s3.port.grpc="+port(server.FreeAddr(t)))
	for _, part := range []string{"-master", "-volume", "-filer"} {
		cmd.Args = append(cmd.Args, part+".port="+port(server.FreeAddr(t)), part+".port.grpc="+port(server.FreeAddr(t)))
	}
	cmd.Env, cmd.Dir = Env, t.TempDir()
	return cmd
}

// Flags are those of a member that writes here, and further ones.
func (b *Bucket) Flags(further ...string) []string {
	return append([]string{"--backup-url=" + b.URL, "--backup-key=" + b.Key}, further...)
}

// Fail sets the fault of all further requests, or with nil ends it.
func (b *Bucket) Fail(f Fault) { b.fault.Store(&f) }

// Objects returns the sorted names below the prefix that contain a text.
func (b *Bucket) Objects(text string) (names []string) {
	for o := range b.client.ListObjectsIter(b.t.Context(), name, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
		must.Succeed(b.t, o.Err)
		if strings.Contains(o.Key, text) && !strings.HasSuffix(o.Key, "/") {
			names = append(names, strings.TrimPrefix(o.Key, prefix))
		}
	}
	slices.Sort(names)
	return names
}

// Get returns an object as it is stored.
func (b *Bucket) Get(object string) []byte {
	r, err := b.client.GetObject(b.t.Context(), name, prefix+object, minio.GetObjectOptions{})
	must.Succeed(b.t, err)
	defer r.Close()
	content, err := io.ReadAll(r)
	must.Succeed(b.t, err)
	return content
}

// Put writes an object.
func (b *Bucket) Put(object string, content []byte) { must.Succeed(b.t, b.put(prefix+object, content)) }

func (b *Bucket) put(key string, content []byte) error {
	_, err := b.client.PutObject(b.t.Context(), name, key, bytes.NewReader(content), int64(len(content)),
		minio.PutObjectOptions{DisableContentSha256: true})
	return err
}

// Remove removes an object.
func (b *Bucket) Remove(object string) {
	must.Succeed(b.t, b.client.RemoveObject(b.t.Context(), name, prefix+object, minio.RemoveObjectOptions{}))
}
