package jobview

// NotAfresh is the warning for a program whose request for a fresh start has no effect. `holdfast run` finds it in the program's log.
const NotAfresh = "the job does not start afresh, because this version of it is running already, or has run it before"
