package flink

import (
	"encoding/binary"
	"unicode/utf16"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// stackTrace formats an error with its reason, its message and its location, if any.
func stackTrace(e *holdfastv1.Error) string {
	text := reasonName(e.GetReason()) + ": " + e.GetMessage() + "\n"
	if stack := e.GetMetadata()["stack"]; stack != "" {
		text += stack + "\n"
	}
	return text
}

// throwable formats an error as Flink sends the cause of a failure. Flink's own client reads only the serialized Java object.
func throwable(e *holdfastv1.Error) object {
	class, trace := reasonName(e.GetReason()), stackTrace(e)
	return object{"class": class, "stack-trace": trace, "serialized-throwable": serializedThrowable(class, e.GetMessage(), trace)}
}

// These are the type codes of a Java object stream (Java Object Serialization Specification, 6.4).
const (
	streamHeader   = "\xac\xed\x00\x05"
	tcNull         = 0x70
	tcClassDesc    = 0x72
	tcObject       = 0x73
	tcString       = 0x74
	tcEndBlockData = 0x78
	scSerializable = 0x02
)

// maxJavaString is the most UTF-8 bytes of a string that are serialized. Each such byte takes at most two bytes in a Java object
// stream, so the string stays below the stream's limit of 64 KiB.
const maxJavaString = 16 << 10

// serializedThrowable returns a serialized org.apache.flink.util.SerializedThrowable with the given class, message and trace.
// Fields that the stream omits stay null in Java.
func serializedThrowable(class, message, trace string) []byte {
	b := append([]byte(streamHeader), tcObject)
	b = appendClass(b, "org.apache.flink.util.SerializedThrowable", 7284183123441947635, "fullStringifiedStackTrace", "originalErrorClassName")
	b = appendClass(b, "java.lang.Exception", -3387516993124229948)
	b = appendClass(b, "java.lang.Throwable", -3042686055658047285, "detailMessage")
	b = append(b, tcNull)
	for _, value := range []string{message, trace, class} { // the superclass's fields come first
		b = appendUTF(append(b, tcString), value)
	}
	return b
}

// appendClass appends the descriptor of a class whose fields are strings. The descriptor of the superclass must follow.
func appendClass(b []byte, name string, serialVersionUID int64, fields ...string) []byte {
	b = appendUTF(append(b, tcClassDesc), name)
	b = append(binary.BigEndian.AppendUint64(b, uint64(serialVersionUID)), scSerializable)
	b = binary.BigEndian.AppendUint16(b, uint16(len(fields)))
	for _, f := range fields {
		b = appendUTF(append(b, 'L'), f)
		b = appendUTF(append(b, tcString), "Ljava/lang/String;")
	}
	return append(b, tcEndBlockData)
}

// appendUTF writes Java's modified UTF-8, which encodes each half of a surrogate pair separately and has no zero bytes.
func appendUTF(b []byte, s string) []byte {
	var text []byte
	for _, c := range utf16.Encode([]rune(failure.Cut(s, maxJavaString))) {
		switch {
		case c > 0 && c < 0x80:
			text = append(text, byte(c))
		case c < 0x800:
			text = append(text, 0xc0|byte(c>>6), 0x80|byte(c&0x3f))
		default:
			text = append(text, 0xe0|byte(c>>12), 0x80|byte(c>>6&0x3f), 0x80|byte(c&0x3f))
		}
	}
	return append(binary.BigEndian.AppendUint16(b, uint16(len(text))), text...)
}
