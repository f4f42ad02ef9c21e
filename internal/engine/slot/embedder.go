package slot

// Embedder is the part of a node that runs slots for a program in the simple mode. Such a slot belongs to its node: it does not
// offer to move for load balancing, and it leaves only for the node that holds the subtask's state. Where a Go program's slot would
// switch to another node, this slot notifies its Embedder, which redirects the program to that node. Several goroutines call the
// methods.
type Embedder interface {
	// Gone reports whether the program has disconnected. The slot then sends nothing more, because calls that fail for this
	// reason must not be reported as failures of user code.
	Gone() bool
	// Welcomed passes on the cluster addresses from a Welcome. The slot does not use these addresses itself.
	Welcomed(addresses []string)
	// Refused reports that the stream to the given address ended with err before a Welcome arrived.
	Refused(address string, err error)
	// SentAway reports that the node at the given address asked the slot to leave, and named no other node. If SentAway returns an
	// error, the stream ends with that error; otherwise the slot leaves as usual.
	SentAway(address, why string) error
}

// `gone` reports whether the slot works for a program that has disconnected.
func (s *session) gone() bool { return s.cfg.Embedder != nil && s.cfg.Embedder.Gone() }
