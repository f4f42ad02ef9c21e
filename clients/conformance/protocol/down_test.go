//go:build full

package protocol

import (
	"fmt"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// down returns a message down with this content.
func down(m any) *holdfastv1.HostMessage {
	out := &holdfastv1.HostMessage{}
	switch m := m.(type) {
	case *holdfastv1.HostMessage_DiscoverSplits:
		out.Message = m
	case *holdfastv1.HostMessage_Assign:
		out.Message = m
	case *holdfastv1.HostMessage_AddSplits:
		out.Message = m
	case *holdfastv1.HostMessage_Watermark:
		out.Message = m
	case *holdfastv1.HostMessage_Barrier:
		out.Message = m
	case *holdfastv1.HostMessage_Peek:
		out.Message = m
	default:
		panic(fmt.Sprintf("%T is not sent by this function", m))
	}
	return out
}
