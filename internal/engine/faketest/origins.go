package faketest

import holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"

// Origins returns the source record that each record of a batch came from. It returns nil if the batch contains no origins.
func Origins(b *holdfastv1.OutputBatch) []*holdfastv1.RecordPlace {
	out := make([]*holdfastv1.RecordPlace, len(b.GetKeyLengths()))
	for i, offset := range b.GetRecordOffsets() {
		of := b.GetOrigins()[0]
		if len(b.GetRecordOrigins()) > 0 {
			of = b.GetOrigins()[b.GetRecordOrigins()[i]]
		}
		if of.GetTopic() != "" {
			out[i] = &holdfastv1.RecordPlace{OperatorUid: of.GetOperatorUid(), Topic: of.GetTopic(), Partition: of.GetPartition(), Offset: of.GetOffset() + offset}
		}
	}
	return out
}

// SetOrigins encodes places into the origin columns of a batch. It is the inverse of Origins.
func SetOrigins(b *holdfastv1.OutputBatch, places []*holdfastv1.RecordPlace) {
	for i, p := range places {
		b.Origins = append(b.Origins, &holdfastv1.Origin{OperatorUid: p.GetOperatorUid(), Topic: p.GetTopic(), Partition: p.GetPartition(), Offset: p.GetOffset()})
		b.RecordOrigins, b.RecordOffsets = append(b.RecordOrigins, uint32(i)), append(b.RecordOffsets, 0)
	}
}
