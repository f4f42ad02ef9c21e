package windows

// Join finds the sessions that a new one overlaps or touches: those from first on, before next, become one with it. Sessions are in
// order, and none of them touches another.
func Join(sessions []Window, w Window) (joined Window, first, next int) {
	for first < len(sessions) && sessions[first].End < w.Start {
		first++
	}
	for next = first; next < len(sessions) && sessions[next].Start <= w.End; next++ {
		w.Start, w.End = min(w.Start, sessions[next].Start), max(w.End, sessions[next].End)
	}
	return w, first, next
}
