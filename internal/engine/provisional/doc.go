// Package provisional supports results that can be withdrawn (rules U1 to U6 of docs/internals/model/README.md). [Results] stamps and
// withdraws such results, [Inputs] stores provisional results separately in the receiving operator, and [Final] delays results
// until they are final.
package provisional
