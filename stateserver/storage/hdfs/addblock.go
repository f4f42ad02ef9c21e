package hdfs

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// A client must tell the name node which data nodes to avoid when it asks for a block. The library has no way to do that, so this file adds
// them to the library's requests on their way out.

// These are numbers of fields in Hadoop's ProtobufRpcEngine.proto, ClientNamenodeProtocol.proto and hdfs.proto.
const (
	headerMethod                 = 1
	requestPath, requestExcluded = 1, 4
	responseBlock, blockNodes    = 1, 3
	nodeID                       = 1
	idIP, idHostname, idPort     = 1, 2, 4
)

// lengthBytes is the size of the length with which a packet begins.
const lengthBytes = 4

// `watching` returns a dialer of name nodes whose connections keep blocks away from dead data nodes.
func (d *dataNodes) watching(dial dialer) dialer {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &nameNodeConn{Conn: c, nodes: d}, nil
	}
}

// nameNodeConn follows the calls of addBlock. The library makes one call at a time, and writes each request at once.
type nameNodeConn struct {
	net.Conn
	nodes *dataNodes
	// `path` is the file whose new block is awaited, or "". `response` is what has arrived of the answer.
	path     string
	response []byte
}

func (c *nameNodeConn) Write(packet []byte) (int, error) {
	c.path, c.response = "", nil
	parts := partsOf(packet)
	if len(parts) != 3 || string(field(parts[1], headerMethod)) != "addBlock" {
		return c.Conn.Write(packet)
	}
	c.path = string(field(parts[2], requestPath))
	parts[2] = slices.Clone(parts[2])
	for _, n := range c.nodes.excluded() {
		parts[2] = protowire.AppendString(protowire.AppendTag(parts[2], requestExcluded, protowire.BytesType), n.info)
	}
	var body []byte
	for _, part := range parts {
		body = protowire.AppendBytes(body, part)
	}
	if _, err := c.Conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)); err != nil {
		return 0, err
	}
	return len(packet), nil
}

func (c *nameNodeConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.path == "" {
		return n, err
	}
	c.response = append(c.response, p[:n]...)
	if parts := partsOf(c.response); len(parts) == 2 {
		var pipeline []dataNode
		for _, info := range fields(field(parts[1], responseBlock), blockNodes) {
			pipeline = append(pipeline, dataNode{c.nodes.addressOf(field(info, nodeID)), string(info)})
		}
		c.nodes.assign(c.path, pipeline)
	}
	return n, err
}

// addressOf returns the address in an encoded DatanodeIDProto.
func (d *dataNodes) addressOf(id []byte) string {
	host := field(id, idIP)
	if d.byHostname {
		host = field(id, idHostname)
	}
	port, _ := protowire.ConsumeVarint(field(id, idPort))
	return net.JoinHostPort(string(host), fmt.Sprint(port))
}

// partsOf returns the messages of a packet, or nil unless the bytes are one whole packet.
func partsOf(packet []byte) (parts [][]byte) {
	if len(packet) < lengthBytes || int(binary.BigEndian.Uint32(packet)) != len(packet)-lengthBytes {
		return nil
	}
	for rest := packet[lengthBytes:]; len(rest) > 0; {
		part, n := protowire.ConsumeBytes(rest)
		if n < 0 {
			return nil
		}
		parts, rest = append(parts, part), rest[n:]
	}
	return parts
}

// `fields` returns the values of a field of a message. A number stays encoded.
func fields(message []byte, number protowire.Number) (values [][]byte) {
	for len(message) > 0 {
		found, kind, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil
		}
		value := message[min(protowire.SizeTag(found), size):size]
		if kind == protowire.BytesType {
			value, _ = protowire.ConsumeBytes(value)
		}
		if found == number {
			values = append(values, value)
		}
		message = message[size:]
	}
	return values
}

// `field` returns the first value of a field, or nil.
func field(message []byte, number protowire.Number) []byte {
	return append(fields(message, number), nil)[0]
}
