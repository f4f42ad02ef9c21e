// Package provisional supports results that can be withdrawn (rules U1 to U6 of docs/model/README.md). [Results] stamps and
// withdraws such results, [Inputs] stores them separately in the receiving operator, and [Final] holds them until they are final.
package provisional
