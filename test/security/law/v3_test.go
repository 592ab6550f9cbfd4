//go:build long

package law

import (
	"fmt"
	"net/http"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"pando/internal/security/access"
)

// rpcs are the methods of the v3 API.
type rpcs struct {
	forKeys, others []protoreflect.MethodDescriptor
}

func loadRPCs() (r rpcs) {
	for _, sample := range []proto.Message{&pb.RangeRequest{}, &v3lockpb.LockRequest{}, &v3electionpb.LeaderKey{}} {
		for _, service := range all(sample.ProtoReflect().Descriptor().ParentFile().Services()) {
			for _, method := range all(service.Methods()) {
				if access.ClassOf(nameOf(method), nil) != access.Keys {
					r.others = append(r.others, method)
					continue
				}
				for range weightOf(service) {
					r.forKeys = append(r.forKeys, method)
				}
			}
		}
	}
	return r
}

// weightOf favours the services whose requests have the most combinations of fields.
func weightOf(service protoreflect.ServiceDescriptor) int {
	return max(1, map[protoreflect.Name]int{"KV": 3, "Watch": 5, "Lease": 2}[service.Name()])
}

// all returns the elements of a list of descriptors.
func all[T any](list interface {
	Len() int
	Get(int) T
}) (elements []T) {
	for i := range list.Len() {
		elements = append(elements, list.Get(i))
	}
	return elements
}

func nameOf(m protoreflect.MethodDescriptor) string {
	return fmt.Sprintf("/%s/%s", m.Parent().FullName(), m.Name())
}

// gatewayPath returns the path of a method in the JSON gateway, or "" if it has none.
func gatewayPath(m protoreflect.MethodDescriptor) string {
	for option, value := range m.Options().ProtoReflect().Range {
		if option.FullName() == "google.api.http" {
			return value.Message().Get(option.Message().Fields().ByName("post")).String()
		}
	}
	return ""
}

// request returns a random call. Most calls are for keys.
func (r rpcs) request(d draft) request {
	method := pick(d.dice, r.forKeys...)
	if d.oneIn(12) {
		method = pick(d.dice, r.others...)
	}
	messages := []proto.Message{messageOf(d, method.Input(), 0)}
	for method.IsStreamingClient() && d.oneIn(2) {
		messages = append(messages, messageOf(d, method.Input(), 0))
	}
	q := request{call: grpcCall{nameOf(method), messages}, door: keys, lingers: method.IsStreamingServer()}
	q.writes = !q.lingers && access.CostOf(nameOf(method)) == access.Logged
	if key := queueKey(messages[0].ProtoReflect()); key != "" {
		q.onlyKey, q.lingers = key, true
	}
	if path := gatewayPath(method); path != "" && d.oneIn(2) {
		q.call = gatewayCall(d, path, messages)
	}
	return q
}

func gatewayCall(d draft, path string, messages []proto.Message) call {
	prefix := pick(d.dice, "/v3/", "/v3/", "/v3beta/", "/v3alpha/")
	c := httpCall{method: "POST", path: strings.Replace(path, "/v3/", prefix, 1), header: http.Header{}}
	format := protojson.MarshalOptions{UseProtoNames: d.oneIn(2), UseEnumNumbers: d.oneIn(2)}
	for _, m := range messages {
		c.body += format.Format(m)
	}
	if d.oneIn(2) {
		return socketCall{c.path, c.body}
	}
	return c
}

// queueKey returns the key with which a request queues for a lock or an office, or "" for other requests.
func queueKey(m protoreflect.Message) string {
	fields := m.Descriptor().Fields()
	name, lease := fields.ByName("name"), fields.ByName("lease")
	if name == nil || lease == nil {
		return ""
	}
	return fmt.Sprintf("%s/%x", m.Get(name).Bytes(), m.Get(lease).Int())
}

// maxDepth bounds the nesting of transactions.
const maxDepth = 4

// messageOf returns a message with its essential fields, one field of each oneof, and some other fields.
func messageOf(d draft, kind protoreflect.MessageDescriptor, depth int) *dynamicpb.Message {
	m := dynamicpb.NewMessage(kind)
	for _, oneof := range all(kind.Oneofs()) {
		choices := all(oneof.Fields())
		field := pick(d.dice, choices[0], pick(d.dice, choices...))
		m.Set(field, fieldOf(d, m, field, depth))
	}
	for _, field := range all(kind.Fields()) {
		switch {
		case field.ContainingOneof() != nil:
		case field.IsList():
			for n := d.IntN(3); n > 0 && depth < maxDepth; n-- {
				m.Mutable(field).List().Append(fieldOf(d, m, field, depth))
			}
		case isEssential(field) || d.optional():
			m.Set(field, fieldOf(d, m, field, depth))
		}
	}
	return m
}

// isEssential reports whether a request would be invalid without a field, or would get a lease that expires.
func isEssential(field protoreflect.FieldDescriptor) bool {
	switch field.Name() {
	case "key", "name", "leader", "ID", "TTL":
		return true
	case "lease":
		return field.ContainingMessage().Fields().ByName("name") != nil
	}
	return false
}

// fieldOf returns a value for a field of m. Bytes are keys, and strings are names of users or roles.
func fieldOf(d draft, m protoreflect.Message, field protoreflect.FieldDescriptor, depth int) protoreflect.Value {
	switch field.Name() {
	case "TTL":
		return protoreflect.ValueOf(int64(longTTL))
	case "range_end":
		key := string(m.Get(m.Descriptor().Fields().ByName("key")).Bytes())
		return protoreflect.ValueOf([]byte(pick(d.dice, prefixEnd(key), prefixEnd(key), prefixEnd(d.key()), toLastKey)))
	}
	switch field.Kind() {
	case protoreflect.MessageKind:
		return protoreflect.ValueOf(messageOf(d, field.Message(), depth+1))
	case protoreflect.EnumKind:
		return protoreflect.ValueOf(pick(d.dice, all(field.Enum().Values())...).Number())
	case protoreflect.BoolKind:
		return protoreflect.ValueOf(true)
	case protoreflect.StringKind:
		return protoreflect.ValueOf(pick(d.dice, "root", "ann"))
	case protoreflect.BytesKind:
		key := d.key()
		return protoreflect.ValueOf([]byte(pick(d.dice, key, key, key, key+"/")))
	case protoreflect.Uint64Kind:
		return protoreflect.ValueOf(d.Uint64())
	}
	if field.Name() == "ID" || field.Name() == "lease" {
		return protoreflect.ValueOf(d.lease())
	}
	return protoreflect.ValueOf(d.number(d.revision))
}
