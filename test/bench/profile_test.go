package bench

import (
	"compress/gzip"
	"io"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"pando/test/harness/must"
)

// cpuSample is the CPU time that was spent with one stack of functions, the innermost first.
type cpuSample struct {
	stack []string
	cpu   time.Duration
}

// The numbers of the fields in pprof's profile.proto.
const (
	profileSample, profileLocation, profileFunction, profileString = 2, 4, 5, 6

	sampleLocation, sampleValue = 1, 2
	locationID, locationLine    = 1, 4
	lineFunction                = 1
	functionID, functionName    = 1, 2
)

// readProfile decodes a CPU profile of Go's runtime.
func readProfile(b *testing.B, compressed string) (samples []cpuSample) {
	r, err := gzip.NewReader(strings.NewReader(compressed))
	must.Succeed(b, err)
	data, err := io.ReadAll(r)
	must.Succeed(b, err)
	profile := decodeFields(data)

	names := map[uint64]string{}
	for _, data := range profile[profileFunction] {
		f := decodeFields(data)
		names[f.numbers(functionID)[0]] = string(profile[profileString][f.numbers(functionName)[0]])
	}
	frames := map[uint64][]string{} // a location has several if functions were inlined
	for _, data := range profile[profileLocation] {
		l := decodeFields(data)
		id := l.numbers(locationID)[0]
		for _, line := range l[locationLine] {
			frames[id] = append(frames[id], names[decodeFields(line).numbers(lineFunction)[0]])
		}
	}
	for _, data := range profile[profileSample] {
		s := decodeFields(data)
		sample := cpuSample{cpu: time.Duration(s.numbers(sampleValue)[1])} // the first value is a count
		for _, id := range s.numbers(sampleLocation) {
			sample.stack = append(sample.stack, frames[id]...)
		}
		samples = append(samples, sample)
	}
	return samples
}

// fields has the values of a protobuf message's fields, without their tags and lengths.
type fields map[protowire.Number][][]byte

func decodeFields(message []byte) fields {
	f := fields{}
	for len(message) > 0 {
		number, kind, tag := protowire.ConsumeTag(message)
		end := tag + protowire.ConsumeFieldValue(number, kind, message[tag:])
		value := message[tag:end]
		if kind == protowire.BytesType {
			value, _ = protowire.ConsumeBytes(value)
		}
		f[number], message = append(f[number], value), message[end:]
	}
	return f
}

// numbers returns the integers of a field, whether they are packed or not.
func (f fields) numbers(field protowire.Number) (all []uint64) {
	for _, value := range f[field] {
		for len(value) > 0 {
			n, size := protowire.ConsumeVarint(value)
			all, value = append(all, n), value[size:]
		}
	}
	return all
}
