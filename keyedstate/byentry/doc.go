// Package byentry splits large lists and maps into separately stored entries, on top of any store of keyed state.
//
// A list or map is stored as one value until it grows too large. The list or map is then divided: a head row marks it as divided,
// and each map entry, or each group of list elements, becomes a separate row (keyedstate.RowPrefix). A change writes only the
// affected rows, a lookup reads one row, and a full read proceeds in pages. Rows are ordinary lists and maps, so a store keeps,
// expires, checkpoints and moves rows without knowing about division.
package byentry
