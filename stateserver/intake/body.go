package intake

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/stateserver/failure"
)

const (
	// maxDiscardBytes and discardLimit limit the bytes and the time spent reading a body that is not needed.
	maxDiscardBytes = 64 << 20
	discardLimit    = 5 * time.Second
)

// Body is the body of an HTTP request: one JSON message, or several in a row. It takes the place of http.Request.Body.
type Body struct {
	claim
	request *http.Request
	control *http.ResponseController
	// `from` is nil until the first message is read.
	from *bufio.Reader
	raw  io.Reader
	// `refusal` is the gRPC status that explains why a message was not read.
	refusal error
}

// NewBody returns the body of a request. The caller must close the body when the request is answered.
func (g *Gate) NewBody(w http.ResponseWriter, r *http.Request) *Body {
	return &Body{claim: claim{gate: g}, request: r, raw: r.Body, control: http.NewResponseController(w)}
}

// ElementBytes returns the most memory that one JSON object takes once it is decoded into a list element of m.
func ElementBytes(m proto.Message) int64 {
	return shapeOf(m.ProtoReflect().Descriptor()).largestElement
}

// Next returns the next message once there is enough memory to decode that message. `limit` is the message's maximum size in bytes.
// Each object in the message is expected to take objectBytes. The memory stays reserved until the next call, or until Close. Next
// returns io.EOF after the last message. Any other error is a gRPC status.
func (b *Body) Next(limit int, objectBytes int64) ([]byte, error) {
	b.release()
	message, err := b.next(limit, objectBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		b.release()
		b.refusal = err
	}
	return message, err
}

// Refusal returns the status with which Next has failed, or nil.
func (b *Body) Refusal() error { return b.refusal }

func (b *Body) next(limit int, objectBytes int64) ([]byte, error) {
	if b.from == nil {
		b.from = bufio.NewReaderSize(b.raw, smallBytes)
	}
	scan, large := jsonScan{objectBytes: objectBytes}, false
	var message []byte
	for !scan.complete {
		if _, err := b.from.Peek(1); errors.Is(err, io.EOF) && scan.depth == 0 {
			break
		} else if err != nil {
			return nil, b.unreadable(err)
		}
		piece, _ := b.from.Peek(b.from.Buffered())
		piece = piece[:scan.feed(piece)]
		switch size := len(message) + len(piece); {
		case scan.depth > maxDepth:
			return nil, failure.InvalidRequest("request", fmt.Sprintf("the JSON is nested more than %d levels deep, which is more than any valid request", maxDepth))
		case size > limit:
			return nil, failure.Status(failure.TooLarge(fmt.Sprintf("a message has more than %d MiB of JSON; send several smaller ones", limit>>20)))
		case size > smallBytes && !large:
			large = true
			if err := b.takeBody(b.request.Context(), b.largest(limit), true); err != nil {
				return nil, err
			}
			_ = b.control.SetReadDeadline(time.Now().Add(b.gate.readLimit)) // every server of a node supports deadlines
			defer func() { _ = b.control.SetReadDeadline(time.Time{}) }()
		}
		message = appendGrowing(message, piece, int(b.largest(limit)))
		_, _ = b.from.Discard(len(piece)) // it is buffered
	}
	if !scan.begun {
		return nil, io.EOF
	}
	size := int64(len(message))
	if err := b.gate.checkDecoded(size, size+scan.expansion); err != nil {
		return nil, err
	}
	return message, b.takeExpansion(b.request.Context(), size, size+scan.expansion)
}

// `largest` returns the maximum possible size in bytes of a message in this body.
func (b *Body) largest(limit int) int64 {
	if b.request.ContentLength < 0 {
		return int64(limit)
	}
	return min(b.request.ContentLength, int64(limit))
}

// appendGrowing is like append, but grows the capacity eightfold, up to a given maximum. The built-in append grows a large slice by
// a quarter, and so leaves four times the slice's size as garbage.
func appendGrowing(b, more []byte, largest int) []byte {
	if size := len(b) + len(more); size > cap(b) {
		b = append(make([]byte, 0, max(size, min(8*cap(b), largest))), b...)
	}
	return append(b, more...)
}

func (b *Body) unreadable(err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return b.gate.tooSlow()
	}
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return failure.InvalidRequest("request", "the body cannot be read: "+err.Error())
}

// Discard reads and drops the rest of the body, within bounds. Many clients read the answer only after they have sent everything,
// and without Discard they would see a reset connection instead of the answer.
func (b *Body) Discard() {
	waitsForContinue := b.from == nil && strings.EqualFold(b.request.Header.Get("Expect"), "100-continue")
	if b.request.ContentLength == 0 || b.raw == nil || waitsForContinue {
		return
	}
	_ = b.control.SetReadDeadline(time.Now().Add(discardLimit))
	if _, err := io.CopyN(io.Discard, b.raw, maxDiscardBytes); errors.Is(err, io.EOF) {
		_ = b.control.SetReadDeadline(time.Time{}) // the response may be an endless stream
	}
	b.raw = nil
}

// Read implements io.Reader for handlers that read a body only to drop it. The messages are available from Next alone.
func (b *Body) Read([]byte) (int, error) {
	b.Discard()
	return 0, io.EOF
}

// Close releases the memory that was reserved for the last message.
func (b *Body) Close() error {
	b.close()
	return nil
}
