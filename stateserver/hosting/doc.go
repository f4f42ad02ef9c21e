// Package hosting manages the working state of backends on hosts. It keeps one State for each subtask whose state is on this node,
// and it restores each State, cuts it, writes it to checkpoints and reads it for tools. The package also reads completed
// checkpoints. See backend/DESIGN.md, and integration/models for the numbered rules.
package hosting
