// Package timers finds a subtask's due timers, in time order across all of the subtask's key groups. Timer keys are encoded by
// keyedstate.TimerKey.
package timers
